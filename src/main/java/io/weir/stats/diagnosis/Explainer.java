// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.engine.GroupName;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Cidr;
import io.weir.model.Destination;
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
import io.weir.model.SourceRoute.Source;
import io.weir.model.TargetSource;
import io.weir.stats.Failure;
import io.weir.stats.Reason;
import io.weir.stats.diagnosis.Explanation.Share;
import io.weir.stats.diagnosis.Prediction.Choice;
import io.weir.stats.diagnosis.Prediction.FlowEntry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Explains to the operator how the data path would handle a connection, using the configuration's names. */
final class Explainer {

    /** The reason codes for packets that are passed to the kernel's stack but never reach a target. */
    private static final Set<Reason> UNSERVED = Set.of(Reason.NOT_SERVICE, Reason.NO_ROUTE, Reason.FORWARDING_OFF);

    private static final Set<Reason> REFUSALS_FOR_ALL_TARGETS = Set.of(Reason.SOURCE_LIMITED, Reason.HELLO_REJECTED);

    private final Snapshot snapshot;
    private final ExplainQuery query;
    private final Prediction prediction;
    private final Reason reason;
    private final BiFunction<GroupName, Endpoint, Optional<String>> steering;
    private final List<Explanation.Step> steps = new ArrayList<>();

    Explainer(
            Snapshot snapshot,
            ExplainQuery query,
            Prediction prediction,
            BiFunction<GroupName, Endpoint, Optional<String>> steering) {
        this.snapshot = snapshot;
        this.query = query;
        this.prediction = prediction;
        this.reason = prediction.reason().orElse(Reason.NONE);
        this.steering = steering;
    }

    static @Nullable String describeRefusal(Reason reason) {
        return switch (reason) {
            case NOT_SERVICE ->
                "no listener has this address, port and protocol, so the packet goes to this host's network stack; compare the proxies' :listen";
            case DENIED -> "the client is denied, and gets no reply";
            case NO_TARGET -> "no target of the group takes new connections";
            case NO_TARGET_OF_FAMILY ->
                "the group has no target of the client's address family; add one, or set :mode :full-nat and :cross-family true";
            case OWN_CLIENT ->
                "no target can reply to this client, because the client is the only target or has a loopback address; set :hairpin true or :mode :full-nat";
            case HELLO_REJECTED ->
                "a client without a server name is reset because of :when-no-name; use --sni NAME to explain a client that sends one";
            case REPLY_TAKEN ->
                "the client's port has a connection to the same target through another listener; another client port would work";
            case TARGET_FULL -> "the client's possible targets have reached :max-connections";
            case SOURCE_LIMITED -> "the client has exceeded :rate-limits :per-source";
            case TARGET_LIMITED -> "the target has exceeded :rate-limits :per-backend";
            case NO_SOURCE_PORT -> Failure.NO_PORT.meaning();
            case UNROUTABLE -> "this host has no route to the target, or no address of its own on that route";
            case NO_ROUTE -> "this host has no route to the target";
            case LINK_UNREACHABLE -> "the interface of the link-local target is gone";
            case FORWARDING_OFF -> "forwarding is switched off on the client's interface; see 'weir doctor'";
            default -> null;
        };
    }

    Explanation explanation(String arrival, Function<NodeId, String> nameOf, List<String> failures) {
        Optional<ProxyStatus> status =
                prediction.proxy().map(snapshot.proxyNames()::get).flatMap(snapshot::proxy);
        Optional<Proxy> proxy = status.map(ProxyStatus::proxy);
        Optional<String> node = prediction.record().flatMap(FlowEntry::owner).map(nameOf);
        Optional<String> target = prediction.target().map(Flow.Peer::toString);
        List<Share> shares = shares();
        addStep("arrives", arrival);
        proxy.ifPresent(this::addListener);
        prediction.record().ifPresent(record -> addRecord(record, node));
        status.filter(_ -> prediction.choice() != Choice.RECORD).ifPresent(this::addRoute);
        if (isRefused()) {
            target.ifPresent(chosen -> addStep("target", chosen));
            String text =
                    Objects.requireNonNullElse(describeRefusal(reason), "see /usr/share/doc/weir/docs/reasons.md");
            addStep("refused", reason.text() + ": " + text);
        } else {
            addTarget(target.orElse(""), shares, proxy);
            addStep("source", "the target sees " + describeSource(proxy));
            addNextHop(target.orElse(""));
            proxy.ifPresent(this::addLaterEvents);
        }
        failures.forEach(text -> addStep("lately", text));
        return new Explanation(
                proxy.map(Proxy::name),
                target.filter(_ -> !isRefused() && shares.size() < 2),
                prediction.reason().filter(_ -> isRefused()).map(Reason::text),
                shares,
                prediction.source().map(Explainer::text),
                prediction.hop().map(hop -> hop.address().toString()),
                prediction.hop().map(Prediction.Hop::interfaceName),
                prediction.record().map(FlowEntry::state),
                node,
                List.copyOf(steps));
    }

    /** Whether the connection is certain to be refused. */
    private boolean isRefused() {
        boolean isOneOfSeveral = prediction.slots().size() > 1 && !isChosenByClient();
        boolean isUndeliverable = reason.verdict() == Reason.Verdict.DROPPED || UNSERVED.contains(reason);
        return isUndeliverable && (!isOneOfSeveral || REFUSALS_FOR_ALL_TARGETS.contains(reason));
    }

    private boolean isChosenByClient() {
        return prediction.choice() == Choice.CLIENT || prediction.choice() == Choice.STORED;
    }

    private void addStep(String name, String text) {
        steps.add(new Explanation.Step(name, text));
    }

    private String withPort(Endpoint target) {
        return target.orPort(query.vip().port()).toString();
    }

    private List<Share> shares() {
        if (query.clientPort().isPresent() || isRefused()) {
            return List.of();
        }
        if (isChosenByClient()) {
            return prediction.target().map(target -> new Share(target.toString(), 100)).stream()
                    .toList();
        }
        double totalSlots = prediction.slots().values().stream().reduce(0, Integer::sum);
        List<Share> shares = new ArrayList<>();
        prediction.slots().forEach((index, slots) -> {
            Endpoint target = snapshot.targets().get(index);
            if (target != null) {
                shares.add(new Share(withPort(target), Math.round(1000 * slots / totalSlots) / 10.0));
            }
        });
        return shares.stream().sorted(Comparator.comparing(Share::target)).toList();
    }

    private void addListener(Proxy proxy) {
        String mode = proxy.option(ProxyOption.MODE).name();
        addStep(
                "listener",
                proxy.name() + ", :mode :" + mode.toLowerCase(Locale.ROOT).replace('_', '-'));
    }

    private void addRecord(FlowEntry record, Optional<String> owner) {
        String age = "; it began " + record.age().toSeconds() + " s ago";
        String idle = ", and its last packet came " + record.idle().toSeconds() + " s ago";
        String text = owner.map(peer -> peer + " carries it, and this node has a replica" + age)
                .orElse(record.state() + " on this node" + age + idle);
        addStep("record", text + (record.isClosed() ? ". What follows is for the next connection from this port" : ""));
    }

    private void addRoute(ProxyStatus status) {
        boolean isDenied = reason == Reason.DENIED;
        addAccessRule(status.proxy(), isDenied);
        if (isDenied) {
            return;
        }
        Optional<SniRouteStatus> sni = status.sniRoutes().stream()
                .filter(route ->
                        prediction.sniRoute().equals(Optional.of(route.route().hostname())))
                .findFirst();
        Optional<RouteStatus> source = status.routes().stream()
                .filter(route -> longestMatch(route.prefixes()).isPresent())
                .max(Comparator.comparingInt(
                        route -> longestMatch(route.prefixes()).orElseThrow().prefixLength()));
        String proxy = status.proxy().name();
        if (sni.isPresent()) {
            addStep("route", "server name " + sni.get().route().hostname());
            addGroup(GroupName.of(proxy, sni.get().route()), sni.get().targets());
        } else if (source.isPresent()) {
            Source clients = source.get().route().source();
            addStep("route", "clients from " + clients.text());
            addGroup(new GroupName(proxy, Optional.of(clients)), source.get().targets());
        } else {
            boolean isCertain =
                    status.sniRoutes().isEmpty() || query.serverName().isPresent();
            addStep("route", "the default target" + (isCertain ? "" : "; with --sni NAME it may take another route"));
            addGroup(new GroupName(proxy, Optional.empty()), status.targets());
        }
    }

    private void addGroup(GroupName group, List<TargetStatus> targets) {
        for (TargetStatus target : targets) {
            Destination destination = target.target().destination();
            Optional<Endpoint> endpoint = target.endpoint();
            Optional<String> origin = TargetSource.of(destination).map(source -> " from " + source.text());
            String name = endpoint.isPresent() ? withPort(endpoint.get()) + origin.orElse("") : destination.text();
            String cause = endpoint.flatMap(address -> steering.apply(group, address))
                    .orElse(target.reason().text());
            addStep("group", name + " has the weight " + target.weight() + ": " + cause);
        }
    }

    private Optional<Cidr> longestMatch(List<Cidr> prefixes) {
        return prefixes.stream()
                .filter(prefix -> prefix.contains(query.client()))
                .max(Comparator.comparingInt(Cidr::prefixLength));
    }

    private void addAccessRule(Proxy proxy, boolean isDenied) {
        Optional<Prefixes> allow = proxy.option(ProxyOption.ALLOW);
        Optional<Prefixes> deny = proxy.option(ProxyOption.DENY);
        Optional<Prefixes> list = isDenied ? deny : allow;
        Optional<Cidr> match = list.map(Prefixes::all).flatMap(this::longestMatch);
        if (match.isPresent()) {
            Optional<String> file = list.flatMap(Prefixes::file).map(path -> " of " + path);
            addStep("rule", (isDenied ? ":deny " : ":allow ") + match.get() + file.orElse(""));
        } else if (allow.isPresent() || deny.isPresent()) {
            addStep("rule", "no prefix of " + (isDenied ? ":allow" : ":deny") + " matches the client");
        }
    }

    private void addTarget(String target, List<Share> shares, Optional<Proxy> proxy) {
        boolean isPerDatagram = proxy.filter(this::isPerDatagram).isPresent();
        if (shares.size() > 1) {
            boolean hasLimits = proxy.stream()
                    .flatMap(Proxy::groups)
                    .anyMatch(group -> group.targets().stream()
                            .anyMatch(member -> group.options(member).maxConnections() > 0));
            String limits = hasLimits && !isPerDatagram ? " while no target has reached :max-connections" : "";
            String condition = prediction.choice() == Choice.LOAD ? " at equal loads" : limits;
            shares.forEach(share -> addStep("share", share.percent() + " % to " + share.target() + condition));
        }
        boolean isNew = prediction.record().map(FlowEntry::isClosed).orElse(true);
        String choice = isNew ? ", " + describeChoice(isPerDatagram) : "";
        addStep("target", (shares.size() > 1 ? "for example " : "") + target + choice);
    }

    private String describeSource(Optional<Proxy> proxy) {
        Optional<Flow.Peer> source = prediction.source();
        if (source.isPresent()) {
            return text(source.get()) + translation(source.get());
        }
        if (proxy.flatMap(Proxy::directReturn).isPresent()) {
            return "the client, and must have " + query.vip().address() + " to reply directly";
        }
        boolean isLocal = reason == Reason.LOCAL_TARGET;
        return "the client, and " + (isLocal ? "runs on this host" : "must reply through this host");
    }

    private void addNextHop(String target) {
        String hop = prediction
                .hop()
                .map(next -> next.address() + " by " + next.interfaceName())
                .orElse("routed by the kernel");
        String refusal = describeRefusal(reason);
        if (refusal != null) {
            addStep("next hop", hop);
            addStep("refused", "at " + target + " by " + reason.text() + ": " + refusal);
        } else if (reason == Reason.NO_NEIGHBOUR) {
            addStep("next hop", hop + "; its MAC address is not known yet, or it does not answer ARP");
        } else {
            addStep("next hop", reason == Reason.NONE ? hop : hop + "; " + reason.text());
        }
    }

    private boolean isPerDatagram(Proxy proxy) {
        return query.protocol() == Protocol.UDP && proxy.option(ProxyOption.PER_DATAGRAM);
    }

    private String translation(Flow.Peer source) {
        if (source.address().family() == query.client().family()) {
            return "";
        }
        return source.address().family() == Family.V4
                ? "; packets are translated from IPv6 to IPv4"
                : "; packets are translated from IPv4 to IPv6";
    }

    private void addLaterEvents(Proxy proxy) {
        Settings settings = snapshot.settings().orElseThrow();
        if (query.protocol() == Protocol.UDP
                && query.client().family() == Family.V4
                && proxy.option(ProxyOption.MODE) != Mode.NAT) {
            addStep("size", "a datagram without DF that exceeds the next hop's MTU is fragmented");
        }
        if (query.protocol() == Protocol.TCP && proxy.option(ProxyOption.ON_IDLE) == OnIdle.RESET) {
            Duration timeout = proxy.option(ProxyOption.CONNECTION_TIMEOUT)
                    .orElse(settings.timeouts().established());
            addStep("idle", "both ends are reset after " + timeout.toSeconds() + " s without a packet");
        }
        if (settings.bgp().enabled() && settings.control().cluster().enabled() && !isPerDatagram(proxy)) {
            prediction.source().map(Flow.Peer::address).ifPresent(source -> {
                String safe = " lies in :source-networks, so the other nodes continue the connection if its node dies";
                addStep("failover", SourceNetworks.risk(source, proxy, settings).orElse(source + safe));
            });
        }
    }

    private String describeChoice(boolean isPerDatagram) {
        return switch (prediction.choice()) {
            case HASH -> "by the hash of addresses and ports";
            case CLIENT -> "by the hash of the client's address";
            case STORED -> "by session persistence";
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
