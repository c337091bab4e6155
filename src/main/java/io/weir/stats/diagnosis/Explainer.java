// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.engine.GroupName;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import io.weir.model.NodeId;
import io.weir.model.OnIdle;
import io.weir.model.Prefixes;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.SourceNetworks;
import io.weir.model.TargetSource;
import io.weir.stats.Failure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * Describes in words how the data path would handle a connection, using the names and rules of the configuration. The
 * prediction comes from the data path; this class only formats it.
 */
final class Explainer {

    static final Map<String, String> REFUSALS = Map.ofEntries(
            Map.entry(
                    ReasonCodes.NOT_SERVICE,
                    "no listener has this address, port and protocol, so the packet goes to this host's own programs; compare the proxies' :listen"),
            Map.entry(ReasonCodes.DENIED, "the client is denied, and gets no reply"),
            Map.entry(ReasonCodes.NO_TARGET, "no target of the group takes new connections"),
            Map.entry(
                    ReasonCodes.NO_TARGET_OF_FAMILY,
                    "the group has no target of the client's address family; add one, or set :mode :full-nat and :cross-family true"),
            Map.entry(
                    ReasonCodes.OWN_CLIENT,
                    "no target can reply to this client, because the client is the only target or has a loopback address; set :hairpin true or :mode :full-nat"),
            Map.entry(
                    ReasonCodes.HELLO_REJECTED,
                    "a client without a server name is reset because of :when-no-name; use --sni NAME to explain a client that sends one"),
            Map.entry(
                    ReasonCodes.REPLY_TAKEN,
                    "the client's port has a connection to the same target through another listener; another client port would work"),
            Map.entry(ReasonCodes.TARGET_FULL, "the client's possible targets have reached :max-connections"),
            Map.entry(ReasonCodes.SOURCE_LIMITED, "the client has exceeded :rate-limits :per-source"),
            Map.entry(ReasonCodes.TARGET_LIMITED, "the target has exceeded :rate-limits :per-backend"),
            Map.entry(ReasonCodes.NO_SOURCE_PORT, Failure.NO_PORT.meaning()),
            Map.entry(
                    ReasonCodes.UNROUTABLE,
                    "this host has no route to the target, or no address of its own on that route"),
            Map.entry(ReasonCodes.NO_ROUTE, "this host has no route to the target"),
            Map.entry(ReasonCodes.LINK_UNREACHABLE, "the interface of the link-local target is gone"),
            Map.entry(
                    ReasonCodes.FORWARDING_OFF,
                    "forwarding is switched off on the client's interface; see 'weir doctor'"));

    static final Set<String> REFUSALS_FOR_ALL_TARGETS = Set.of(ReasonCodes.SOURCE_LIMITED, ReasonCodes.HELLO_REJECTED);

    private final Snapshot snapshot;
    private final Question question;
    private final Prediction prediction;
    private final BiFunction<GroupName, Endpoint, Optional<String>> steering;
    private final List<Explanation.Step> steps = new ArrayList<>();

    Explainer(
            Snapshot snapshot,
            Question question,
            Prediction prediction,
            BiFunction<GroupName, Endpoint, Optional<String>> steering) {
        this.snapshot = snapshot;
        this.question = question;
        this.prediction = prediction;
        this.steering = steering;
    }

    Explanation explanation(String arrival, Function<NodeId, String> nameOf, List<String> failures) {
        Optional<ProxyStatus> proxy =
                prediction.proxy().map(snapshot.proxyNames()::get).flatMap(snapshot::proxy);
        Optional<String> node =
                prediction.record().flatMap(Prediction.Recorded::owner).map(nameOf);
        List<Explanation.Share> shares = shares();
        step("arrives", arrival);
        proxy.ifPresent(status -> step(
                "listener",
                status.proxy().name() + ", :mode :"
                        + status.proxy()
                                .option(ProxyOption.MODE)
                                .name()
                                .toLowerCase(Locale.ROOT)
                                .replace('_', '-')));
        prediction.record().ifPresent(record -> record(record, node));
        proxy.filter(_ -> prediction.choice() != Prediction.Choice.RECORD).ifPresent(this::choice);
        Optional<String> target = prediction
                .target()
                .filter(_ -> !isRefused() && shares.size() < 2)
                .map(Flow.Peer::toString);
        if (isRefused()) {
            String reason = prediction.reason().orElse("");
            prediction.target().ifPresent(chosen -> step("target", chosen.toString()));
            step("refused", reason + ": " + REFUSALS.getOrDefault(reason, "see /usr/share/doc/weir/docs/reasons.md"));
        } else {
            addPath(shares, proxy);
            proxy.map(ProxyStatus::proxy).ifPresent(this::addLaterEvents);
        }
        failures.forEach(text -> step("lately", text));
        return new Explanation(
                proxy.map(status -> status.proxy().name()),
                target,
                prediction.reason().filter(_ -> isRefused()),
                shares,
                prediction.source().map(Explainer::text),
                prediction.hop().map(hop -> hop.address().toString()),
                prediction.hop().map(Prediction.Hop::interfaceName),
                prediction.record().map(Prediction.Recorded::state),
                node,
                List.copyOf(steps));
    }

    /**
     * Whether the connection would certainly be refused. If the user gave no client port, the connection might go to
     * any of several targets. The result is then true only if the reason for the refusal applies to every target. The
     * client's rate limit is such a reason.
     */
    private boolean isRefused() {
        boolean isOneOfSeveral = prediction.slots().size() > 1
                && prediction.choice() != Prediction.Choice.CLIENT
                && prediction.choice() != Prediction.Choice.STORED;
        return prediction.isRefused()
                && (!isOneOfSeveral
                        || prediction
                                .reason()
                                .filter(REFUSALS_FOR_ALL_TARGETS::contains)
                                .isPresent());
    }

    private void step(String name, String text) {
        steps.add(new Explanation.Step(name, text));
    }

    private String place(Endpoint target) {
        return target.orPort(question.vip().port()).toString();
    }

    private List<Explanation.Share> shares() {
        if (question.clientPort().isPresent() || isRefused()) {
            return List.of();
        }
        if (prediction.choice() == Prediction.Choice.CLIENT || prediction.choice() == Prediction.Choice.STORED) {
            return prediction.target().map(target -> new Explanation.Share(target.toString(), 100)).stream()
                    .toList();
        }
        double all =
                prediction.slots().values().stream().mapToInt(Integer::intValue).sum();
        List<Explanation.Share> shares = new ArrayList<>();
        prediction
                .slots()
                .forEach((index, slots) -> Optional.ofNullable(
                                snapshot.targets().get(index))
                        .ifPresent(target -> shares.add(
                                new Explanation.Share(place(target), Math.round(1000 * slots / all) / 10.0))));
        return shares.stream()
                .sorted(Comparator.comparing(Explanation.Share::target))
                .toList();
    }

    private void record(Prediction.Recorded record, Optional<String> node) {
        step(
                "record",
                node.map(peer -> peer + " carries it, and this node has a replica")
                                .orElse(record.state() + " on this node")
                        + "; it began " + record.age().toSeconds() + " s ago"
                        + (node.isEmpty()
                                ? ", and its last packet came " + record.idle().toSeconds() + " s ago"
                                : "")
                        + (record.isClosed() ? ". What follows is for the next connection from this port" : ""));
    }

    private void choice(ProxyStatus status) {
        rule(status.proxy()).ifPresent(text -> step("rule", text));
        if (prediction.reason().equals(Optional.of(ReasonCodes.DENIED))) {
            return;
        }
        Optional<SniRouteStatus> named = status.sniRoutes().stream()
                .filter(route ->
                        prediction.sniRoute().equals(Optional.of(route.route().hostname())))
                .findFirst();
        Optional<RouteStatus> source = status.routes().stream()
                .filter(route -> longestMatch(route.prefixes()).isPresent())
                .max(Comparator.comparingInt(
                        route -> longestMatch(route.prefixes()).orElseThrow().prefixLength()));
        step(
                "route",
                named.map(route -> "server name " + route.route().hostname())
                        .or(() -> source.map(route ->
                                "clients from " + route.route().source().text()))
                        .orElse("the default target"
                                + (status.sniRoutes().isEmpty()
                                                || question.serverName().isPresent()
                                        ? ""
                                        : "; with --sni NAME it may take another route")));
        List<TargetStatus> group = named.map(SniRouteStatus::targets)
                .or(() -> source.map(RouteStatus::targets))
                .orElse(status.targets());
        String proxy = status.proxy().name();
        GroupName name = named.map(route -> GroupName.of(proxy, route.route()))
                .orElse(new GroupName(proxy, source.map(route -> route.route().source())));
        group.forEach(target -> step(
                "group",
                target.endpoint()
                                .map(endpoint -> place(endpoint)
                                        + TargetSource.of(target.target().destination())
                                                .map(origin -> " from " + origin.text())
                                                .orElse(""))
                                .orElse(target.target().destination().text())
                        + " has the weight " + target.weight()
                        + ": "
                        + target.endpoint()
                                .flatMap(endpoint -> steering.apply(name, endpoint))
                                .orElse(target.reason().text())));
    }

    private Optional<Cidr> longestMatch(List<Cidr> prefixes) {
        return prefixes.stream()
                .filter(prefix -> prefix.contains(question.client()))
                .max(Comparator.comparingInt(Cidr::prefixLength));
    }

    private Optional<String> rule(Proxy proxy) {
        Optional<Prefixes> allow = proxy.option(ProxyOption.ALLOW);
        Optional<Prefixes> deny = proxy.option(ProxyOption.DENY);
        boolean isDenied = prediction.reason().equals(Optional.of(ReasonCodes.DENIED));
        return (isDenied ? deny : allow)
                .flatMap(list -> longestMatch(list.all())
                        .map(prefix -> (isDenied ? ":deny " : ":allow ")
                                + prefix
                                + list.file().map(file -> " of " + file).orElse("")))
                .or(() -> Optional.of(
                                isDenied
                                        ? "no prefix of :allow matches the client"
                                        : "no prefix of :deny matches the client")
                        .filter(_ -> allow.isPresent() || deny.isPresent()));
    }

    private void addPath(List<Explanation.Share> shares, Optional<ProxyStatus> proxy) {
        String target = prediction.target().map(Flow.Peer::toString).orElse("");
        boolean isPerDatagram =
                proxy.filter(status -> isPerDatagram(status.proxy())).isPresent();
        boolean hasLimits = proxy.stream()
                .filter(_ -> !isPerDatagram)
                .flatMap(status -> status.proxy().groups())
                .anyMatch(group -> group.targets().stream()
                        .anyMatch(member -> group.options(member).maxConnections() > 0));
        if (shares.size() > 1) {
            shares.forEach(share -> step(
                    "share",
                    share.percent() + " % to " + share.target()
                            + (prediction.choice() == Prediction.Choice.LOAD
                                    ? " at equal loads"
                                    : hasLimits ? " while no target has reached :max-connections" : "")));
        }
        step(
                "target",
                (shares.size() > 1 ? "for example " : "")
                        + target
                        + (prediction
                                        .record()
                                        .filter(record -> !record.isClosed())
                                        .isPresent()
                                ? ""
                                : ", " + why(prediction.choice(), isPerDatagram)));
        step(
                "source",
                prediction
                        .source()
                        .map(source -> "the target sees " + text(source) + translation(source))
                        .orElse("the target sees the client, and "
                                + (proxy.flatMap(status -> status.proxy().directReturn())
                                                .isPresent()
                                        ? "must have " + question.vip().address() + " to reply directly"
                                        : prediction.reason().equals(Optional.of(ReasonCodes.LOCAL_TARGET))
                                                ? "runs on this host"
                                                : "must reply through this host")));
        step(
                "next hop",
                prediction
                                .hop()
                                .map(hop -> hop.address() + " by " + hop.interfaceName())
                                .orElse("by the kernel")
                        + prediction
                                .reason()
                                .filter(reason -> !REFUSALS.containsKey(reason))
                                .map(reason -> reason.equals(ReasonCodes.NO_NEIGHBOUR)
                                        ? "; its MAC address is not known yet, or it does not answer ARP"
                                        : "; " + reason)
                                .orElse(""));
        prediction
                .reason()
                .filter(REFUSALS::containsKey)
                .ifPresent(reason -> step("refused", "at " + target + " by " + reason + ": " + REFUSALS.get(reason)));
    }

    private boolean isPerDatagram(Proxy proxy) {
        return question.protocol() == Protocol.UDP && proxy.option(ProxyOption.PER_DATAGRAM);
    }

    private String translation(Flow.Peer source) {
        if (source.address().family() == question.client().family()) {
            return "";
        }
        return source.address().family() == Family.V4
                ? "; packets are translated from IPv6 to IPv4"
                : "; packets are translated from IPv4 to IPv6";
    }

    /** Explains what can happen later to the connection: fragmentation, an idle timeout, or a node failure. */
    private void addLaterEvents(Proxy proxy) {
        Settings settings = snapshot.settings().orElseThrow();
        if (question.protocol() == Protocol.UDP
                && question.client().family() == Family.V4
                && proxy.option(ProxyOption.MODE) != Mode.NAT) {
            step("size", "a datagram without DF that exceeds the next hop's MTU is fragmented");
        }
        if (question.protocol() == Protocol.TCP && proxy.option(ProxyOption.ON_IDLE) == OnIdle.RESET) {
            Duration timeout = proxy.option(ProxyOption.CONNECTION_TIMEOUT)
                    .orElse(settings.timeouts().established());
            step("idle", "both ends are reset after " + timeout.toSeconds() + " s without a packet");
        }
        if (settings.bgp().enabled() && settings.control().cluster().enabled() && !isPerDatagram(proxy)) {
            prediction
                    .source()
                    .ifPresent(
                            source -> step(
                                    "failover",
                                    SourceNetworks.risk(source.address(), proxy, settings)
                                            .orElse(
                                                    source.address()
                                                            + " lies in :source-networks, so the other nodes continue the connection if its node dies")));
        }
    }

    private static String why(Prediction.Choice choice, boolean isPerDatagram) {
        return switch (choice) {
            case HASH -> "by the hash of addresses and ports";
            case CLIENT -> "by the hash of the client's address";
            case STORED -> "where this client is stored";
            case TURN -> "which is next in the round robin" + (isPerDatagram ? "; each datagram advances it" : "");
            case DATAGRAM -> "which gets the next datagram; datagrams are distributed by weight";
            case RECORD -> "which the last connection from this port used";
            case LOAD -> "which has the fewest connections for its weight now";
        };
    }

    private static String text(Flow.Peer source) {
        return source.port() == 0 ? source.address().toString() : source.toString();
    }
}
