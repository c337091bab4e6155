package io.weir.admin.routes;

import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.routes.Route.Access;
import io.weir.admin.views.ViewJson;
import io.weir.admin.views.Views.ConfigShape;
import io.weir.model.Cidr;
import io.weir.model.Flow;
import io.weir.model.MappedList;
import io.weir.model.Protocol;
import io.weir.model.TargetName;
import io.weir.model.TranslatedSource;
import io.weir.stats.ConnectionFilter;
import io.weir.stats.Connections.Entry;
import io.weir.stats.Connections.Page;
import io.weir.stats.Connections.Totals;
import io.weir.stats.Cursor;
import io.weir.stats.FailedConnection;
import io.weir.stats.FailureLog;
import io.weir.stats.diagnosis.Diagnosis;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;

/** The admin API endpoints for connections. Requests run one at a time, because each may scan the whole flow table. */
public record ConnectionRoutes(ManagedNode node) {

    public static final int MAX_PAGE_SIZE = 1000;
    /**
     * The maximum number of connections in one response of the compact format. A larger response would overflow the
     * garbage collector's survivor space, and the heap would grow.
     */
    public static final int MAX_COMPACT_PAGE_SIZE = 3000;

    private static final int DEFAULT_LIMIT = 100;

    /**
     * A cursor that sorts before every connection. The first page uses it to start a paged listing, which caches its
     * scan of the flow table.
     */
    private static final Cursor START = Cursor.parse("0.0.0.0:0,0.0.0.0:0,tcp");

    /**
     * @param proxy the proxy's name; null if the proxy was removed
     * @param target the target's address; null if the target was removed
     * @param source the source address and port that the target sees; null if they are the client's
     * @param helloRead whether the connection came through a listener with SNI routes
     * @param sniRoute the matched SNI route; null if none matched. Also null if the connection began on another node,
     *     or if the route was removed
     * @param packetsForward packets from client to target; null if statistics are disabled
     * @param packetsReverse packets from target to client; null if statistics are disabled
     */
    @JsonSerialize(using = ConnectionSerializer.class)
    public record ConnectionView(
            Protocol protocol,
            String client,
            String vip,
            Optional<String> proxy,
            Optional<String> target,
            Optional<String> source,
            Flow.State state,
            long ageSec,
            long idleSec,
            boolean helloRead,
            Optional<String> sniRoute,
            Optional<Long> packetsForward,
            Optional<Long> bytesForward,
            Optional<Long> packetsReverse,
            Optional<Long> bytesReverse) {

        public static ConnectionView of(
                Flow flow, Optional<String> proxy, Optional<String> target, Optional<TranslatedSource> source) {
            return new ConnectionView(
                    flow.protocol(),
                    flow.client().toString(),
                    flow.vip().toString(),
                    proxy,
                    target,
                    source.map(translated -> translated.peer().toString()),
                    flow.state(),
                    flow.age().toSeconds(),
                    flow.idle().toSeconds(),
                    flow.splice().isPresent(),
                    flow.sniRoute(),
                    flow.totals().map(Flow.Totals::packetsToTarget),
                    flow.totals().map(Flow.Totals::bytesToTarget),
                    flow.totals().map(Flow.Totals::packetsToClient),
                    flow.totals().map(Flow.Totals::bytesToClient));
        }
    }

    /**
     * @param next the {@code ?after} parameter for the next page, or null. This field comes first in the JSON, so that
     *     a caller can request the next page early
     */
    @JsonPropertyOrder("next")
    public record PageView(List<ConnectionView> connections, Optional<String> next) {}

    /** @param connections each element is a {@link ConnectionView} or a {@link ShortConnection} */
    @JsonPropertyOrder("next")
    record CompactPageView(
            @ConfigShape("CompactConnections") List<Record> connections, Optional<String> next) {}

    /**
     * @param proxy the proxy's name; null if the proxy was removed
     * @param target the target's address; null if none was chosen
     * @param failure the kind of failure, as in {@code lb_failed_connections_total}
     * @param reason more detail from the data path, if any. For example, {@code retried} means that the connection was
     *     retried on another target
     * @param pending true if the handshake has not timed out yet, and so is not yet counted as a failure
     */
    public record FailedView(
            String time,
            Protocol protocol,
            String client,
            String vip,
            Optional<String> proxy,
            Optional<String> target,
            String failure,
            Optional<String> reason,
            boolean pending,
            String meaning) {

        static FailedView of(FailedConnection failed, Diagnosis diagnosis) {
            return new FailedView(
                    failed.time().truncatedTo(ChronoUnit.MILLIS).toString(),
                    failed.protocol(),
                    failed.client().toString(),
                    failed.vip().toString(),
                    failed.proxy(),
                    failed.target().map(Object::toString),
                    failed.failure().text(),
                    failed.reason(),
                    failed.isPending(),
                    diagnosis.describe(failed));
        }
    }

    /** @param omitted the number of failures that the data path did not record, because they came too fast */
    public record FailuresView(List<FailedView> connections, long omitted) {}

    public record CountView(long count) {}

    public record EndedView(long ended) {}

    /** {@code totalConnections} counts open connections. Packets and bytes are zero unless statistics are enabled. */
    record ConnectionStatsView(
            long totalConnections,
            Map<String, Long> byState,
            long totalPacketsForward,
            long totalBytesForward,
            long totalPacketsReverse,
            long totalBytesReverse) {}

    List<Route> routes() {
        return List.of(
                listing("connections", "List connections, one page at a time")
                        .query("limit", "1 to " + MAX_PAGE_SIZE + "; default " + DEFAULT_LIMIT, int.class)
                        .query("after", "the value of next from the previous page")
                        .returns(PageView.class, this::page),
                listing("connections/compact", "List many connections in a compact form, one page at a time")
                        .query("limit", "1 to " + MAX_COMPACT_PAGE_SIZE + "; default " + MAX_PAGE_SIZE, int.class)
                        .query("after", "the value of next from the previous page")
                        .returns(CompactPageView.class, this::compactPage),
                filtered(Route.delete("connections", "End the matching connections"))
                        .query("all", "must be true if no filter is given", boolean.class)
                        .returns(EndedView.class, this::end),
                listing("connections/failed", "List recent failed connections, newest first")
                        .query("limit", "1 to " + MAX_PAGE_SIZE + "; default " + DEFAULT_LIMIT, int.class)
                        .returns(FailuresView.class, this::failed),
                listing("connections/count", "Count connections, including closing ones")
                        .returns(
                                CountView.class,
                                request -> new CountView(totals(request).connections())),
                listing("connections/stats", "Get connection counts by state, and their traffic")
                        .returns(ConnectionStatsView.class, this::stats));
    }

    private static Route listing(String path, String summary) {
        return filtered(Route.get(path, summary).needs(Access.CLIENTS));
    }

    private static Route filtered(Route route) {
        return route.query("proxy", "filter by proxy")
                .query("target", "filter by target, as in 10.0.0.1:8080, or 10.0.0.1 for all ports")
                .query("client", "filter by client prefix")
                .query("protocol", "tcp or udp", Protocol.class)
                .query("state", "filter by state", Flow.State.class);
    }

    private ConnectionFilter filter(Request request) {
        Optional<String> proxy = request.query("proxy");
        proxy.ifPresent(node::proxy);
        return new ConnectionFilter(
                proxy,
                request.query("target", TargetName::address),
                request.query("client", Cidr::parse),
                request.query("protocol", text -> parseEnum(Protocol.values(), text)),
                request.query("state", text -> parseEnum(Flow.State.values(), text)));
    }

    private static <E extends Enum<E>> E parseEnum(E[] values, String text) {
        List<String> names = MappedList.of(List.of(values), ViewJson::kebab);
        return Arrays.stream(values)
                .filter(value -> ViewJson.kebab(value).equalsIgnoreCase(text))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("write one of " + String.join(", ", names)));
    }

    private synchronized <T> T oneAtATime(Supplier<T> scan) {
        return scan.get();
    }

    private PageView page(Request request) {
        ConnectionFilter filter = filter(request);
        Optional<Cursor> after = request.query("after", Cursor::parse);
        int limit = request.intQuery("limit", 1, MAX_PAGE_SIZE).orElse(DEFAULT_LIMIT);
        Page page = oneAtATime(() -> node.connections().list(filter, after, limit));
        List<ConnectionView> views = new ArrayList<>(page.connections().size());
        for (int i = 0; i < page.connections().size(); i++) {
            views.add(view(page.connections().get(i), page.source(i)));
        }
        return new PageView(views, page.next().map(Cursor::toString));
    }

    private CompactPageView compactPage(Request request) {
        ConnectionFilter filter = filter(request);
        Cursor after = request.query("after", Cursor::parse).orElse(START);
        int limit = request.intQuery("limit", 1, MAX_COMPACT_PAGE_SIZE).orElse(MAX_PAGE_SIZE);
        request.reserve().forConnections(limit); // reserve heap, because a page in this format can have very many rows
        Page page = oneAtATime(() -> node.connections().list(filter, Optional.of(after), limit));
        return new CompactPageView(ShortConnection.compact(page), page.next().map(Cursor::toString));
    }

    private FailuresView failed(Request request) {
        ConnectionFilter filter = filter(request);
        if (filter.state().isPresent()) {
            throw HttpError.invalid("?state", "a failed connection has no state; leave it out");
        }
        int limit = request.intQuery("limit", 1, MAX_PAGE_SIZE).orElse(DEFAULT_LIMIT);
        FailureLog log = node.diagnosis().failures();
        List<FailedView> views = oneAtATime(() -> log.latest(filter, limit)).stream()
                .map(failed -> FailedView.of(failed, node.diagnosis()))
                .toList();
        return new FailuresView(views, log.omitted());
    }

    static ConnectionView view(Entry entry, Optional<TranslatedSource> source) {
        Flow flow = entry.flow();
        Optional<String> target = entry.target()
                .map(endpoint -> endpoint.orPort(flow.target().port()).toString());
        return ConnectionView.of(flow, entry.proxy(), target, source);
    }

    private Totals totals(Request request) {
        ConnectionFilter filter = filter(request);
        return oneAtATime(() -> node.connections().totals(filter));
    }

    private ConnectionStatsView stats(Request request) {
        Totals totals = totals(request);
        Map<String, Long> byState = new TreeMap<>();
        totals.byState().forEach((state, count) -> byState.put(ViewJson.kebab(state), count));
        return new ConnectionStatsView(
                totals.byState().getOrDefault(Flow.State.ESTABLISHED, 0L),
                byState,
                totals.traffic().packetsToTarget(),
                totals.traffic().bytesToTarget(),
                totals.traffic().packetsToClient(),
                totals.traffic().bytesToClient());
    }

    private EndedView end(Request request) {
        ConnectionFilter filter = filter(request);
        if (filter.equals(ConnectionFilter.ALL) && !request.query("all").equals(Optional.of("true"))) {
            throw HttpError.invalid("?all", "give a filter, or use ?all=true to end every connection");
        }
        return new EndedView(oneAtATime(() -> node.connections().end(filter)));
    }
}
