package io.weir.admin.views;

import static java.util.Optional.empty;

import io.weir.engine.Notice;
import io.weir.engine.RouteChange;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Plural;
import io.weir.model.ProxyTarget;
import io.weir.model.Target;
import io.weir.probe.NameStatus;
import io.weir.stats.FlowEvent;
import io.weir.stats.Sourced;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * An event as sent to API clients. Fields that do not apply are null in the JSON.
 *
 * @param kind the event's category, such as {@code dns}
 * @param time when it happened (RFC 3339)
 * @param proxy the proxy's name, if it still exists
 * @param state the new state
 * @param detail a human-readable description; may be empty
 * @param route which SNI route or source route changed
 * @param nodeName which cluster node the event is about
 * @param nodeDetail what happened to that node
 */
public record EventView(
        String kind,
        String type,
        String time,
        Optional<String> proxy,
        Optional<String> targetId,
        String state,
        String detail,
        Optional<String> route,
        Optional<String> nodeName,
        Optional<String> nodeDetail) {

    public static final String CONNECTIONS = "connections";

    public static final String DNS = "dns";
    public static final String ROUTES = "routes";

    private static final int MAX_NAMED_TARGETS = 8;

    public static final List<String> DEFAULT_KINDS =
            List.of("health", "circuit", "drain", "vip", "cluster", ROUTES, "weights");

    /** The kinds of event kept in the history. Weight changes are too frequent to include. */
    public static final List<String> HISTORY_KINDS = List.of("health", "circuit", "drain", "vip", "cluster", ROUTES);

    public static final List<String> KINDS =
            List.of("health", "circuit", "drain", "vip", "cluster", ROUTES, "weights", DNS, CONNECTIONS);

    private EventView(
            String kind,
            String type,
            String time,
            Optional<String> proxy,
            Optional<String> targetId,
            String state,
            String detail) {
        this(kind, type, time, proxy, targetId, state, detail, empty(), empty(), empty());
    }

    public static EventView of(Notice notice, Function<NodeId, String> names) {
        return switch (notice) {
            case Notice.HealthNotice(var target, var status, var error) ->
                of("health", "target-", target, status, error);
            case Notice.ForcedNotice(var target, var healthy) -> {
                String state = healthy.map(up -> up ? "healthy" : "unhealthy").orElse("auto");
                yield of("health", "target-forced", target, state, "by the operator");
            }
            case Notice.CircuitNotice(var target, var from, var to) ->
                of("circuit", "circuit-", target, to.state(), to.why());
            case Notice.DrainNotice(var target, var status) -> {
                String left = status.current() + " of " + Plural.of(status.initial(), "connection") + " left";
                yield of("drain", "drain-", target, status.state(), left);
            }
            case Notice.WeightsNotice(String proxy) ->
                new EventView("weights", "weights-updated", now(), Optional.of(proxy), empty(), "updated", "");
            case Notice.VipNotice(String instance, var role, String reason) ->
                ofNode("vip", role.word(), "VRRP instance " + instance + (reason.isEmpty() ? "" : ", " + reason));
            case Notice.MemberNotice(var node, var change, var detail) -> {
                String type = "node-" + ViewJson.kebab(change);
                String text = detail.isEmpty() ? node.name() : node + ", " + detail;
                Optional<String> name = Optional.of(names.apply(node));
                Optional<String> nodeDetail = detail.isEmpty() ? empty() : Optional.of(detail);
                yield new EventView(
                        "cluster", type, now(), empty(), empty(), state(change), text, empty(), name, nodeDetail);
            }
        };
    }

    public static EventView of(Sourced<FlowEvent> sourced) {
        FlowEvent event = sourced.event();
        FlowEvent.Connection connection = event.connection();
        String peers = ViewJson.kebab(connection.protocol()) + " " + connection.client() + " to " + connection.vip()
                + sourced.source().map(source -> " as " + source.peer()).orElse("");
        String state = event instanceof FlowEvent.Opened ? "opened" : "closed";
        String detail = event instanceof FlowEvent.Closed closed
                ? peers + ", " + ViewJson.kebab(closed.ending()) + " after "
                        + closed.duration().toMillis() + " ms, "
                        + Plural.of(closed.totals().bytesToTarget(), "byte") + " to target, "
                        + closed.totals().bytesToClient() + " to client"
                : peers;
        String time = event.time().toString();
        Optional<String> target = connection.place().map(Endpoint::toString);
        return new EventView(CONNECTIONS, "connection-" + state, time, connection.proxy(), target, state, detail);
    }

    public static EventView of(RouteChange change) {
        String state = ViewJson.kebab(change.action());
        String type = ViewJson.kebab(change.kind()) + "-route-" + state;
        String detail = change.route() + " to " + describe(change.group().targets())
                + (change.sessionPersistence() ? ", with session persistence" : "");
        Optional<String> proxy = Optional.of(change.proxy());
        Optional<String> route = Optional.of(change.route());
        return new EventView(ROUTES, type, now(), proxy, empty(), state, detail, route, empty(), empty());
    }

    private static String describe(List<Target> targets) {
        String more =
                targets.size() > MAX_NAMED_TARGETS ? " and " + (targets.size() - MAX_NAMED_TARGETS) + " more" : "";
        return targets.stream()
                .limit(MAX_NAMED_TARGETS)
                .map(target ->
                        target.destination().text() + (targets.size() == 1 ? "" : " (weight " + target.weight() + ")"))
                .collect(Collectors.joining(", ", "", more));
    }

    public static EventView of(NameStatus name) {
        String state = name.lastError().isPresent() ? "failed" : "resolved";
        String addresses = name.isUnresolved()
                ? "no address"
                : name.addresses().stream().map(IpAddress::toString).collect(Collectors.joining(", "));
        String result =
                name.lastError().map(error -> error + "; still " + addresses).orElse(addresses);
        return ofNode(DNS, state, name.host() + ": " + result);
    }

    private static String state(Notice.MemberChange change) {
        return switch (change) {
            case JOIN, RESTART, RECOVER -> "alive";
            case SUSPECT -> "suspected";
            case LEAVE -> "left";
            case DEAD -> "dead";
            case NAME_TAKEN -> "left-out";
        };
    }

    private static EventView ofNode(String kind, String state, String detail) {
        return new EventView(kind, kind + "-" + state, now(), empty(), empty(), state, detail);
    }

    private static EventView of(String kind, String typePrefix, ProxyTarget target, Enum<?> state, String detail) {
        return of(kind, typePrefix + ViewJson.kebab(state), target, ViewJson.kebab(state), detail);
    }

    private static EventView of(String kind, String type, ProxyTarget target, String state, String detail) {
        Optional<String> targetId = Optional.of(target.endpoint().toString());
        return new EventView(kind, type, now(), Optional.of(target.proxy()), targetId, state, detail);
    }

    private static String now() {
        return Instant.now().toString();
    }
}
