package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.ConnectionPrinter;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Connections as JSON rows, with the field names of the admin API. They come from a node or from the pinned flow table.
 */
final class ConnectionRows {

    /** The most connections that a node returns in one answer. */
    private static final int PAGE_SIZE = 1000;

    private ConnectionRows() {}

    /**
     * Prints the connections of a node, which makes the next page while one is parsed and printed.
     *
     * @param query the criteria for the connections
     */
    static void print(NodeClient node, Map<String, Optional<String>> query, int limit, ConnectionPrinter printer) {
        Optional<NodeClient.Pending> coming = Optional.of(ask(node, query, Optional.empty(), limit));
        boolean wanted = true;
        while (wanted && coming.isPresent()) {
            NodeClient.Pending page = coming.get();
            long left = limit - printer.printed() - PAGE_SIZE; // a page that has a next one is full
            coming = page.peek("next").filter(_ -> left > 0).map(next -> ask(node, query, Optional.of(next), left));
            wanted = printer.print(
                    page.answer().path("connections").valueStream().toList());
        }
    }

    private static NodeClient.Pending ask(
            NodeClient node, Map<String, Optional<String>> query, Optional<String> after, long left) {
        Map<String, Optional<String>> page = new LinkedHashMap<>(query);
        page.put("limit", Optional.of(Long.toString(Math.min(PAGE_SIZE, left))));
        page.put("after", after);
        return node.ask(NodeClient.path("connections", page));
    }

    /**
     * Prints the connections of a pinned flow table.
     *
     * @param table visits its flows until the visitor returns false
     */
    static void print(
            Consumer<BiPredicate<Flow, Optional<TranslatedSource>>> table,
            Predicate<Flow> wanted,
            int limit,
            ConnectionPrinter printer) {
        List<JsonNode> page = new ArrayList<>();
        table.accept((flow, source) -> {
            if (wanted.test(flow)) {
                page.add(of(flow, source));
            }
            boolean more = printer.printed() + page.size() < limit;
            if (page.size() == PAGE_SIZE) {
                more &= printer.print(page);
                page.clear();
            }
            return more;
        });
        printer.print(page);
    }

    private static ObjectNode of(Flow flow, Optional<TranslatedSource> source) {
        ObjectNode row = JsonNodeFactory.instance
                .objectNode()
                .put("protocol", ConnectionOptions.word(flow.protocol()))
                .put("client", flow.client().toString())
                .put("vip", flow.vip().toString())
                .putNull("proxy")
                .put("target", flow.target().toString())
                .put(
                        "source",
                        source.map(translated -> translated.peer().toString()).orElse(null))
                .put("state", ConnectionOptions.word(flow.state()))
                .put("age-sec", flow.age().toSeconds())
                .put("idle-sec", flow.idle().toSeconds())
                .put("hello-read", flow.splice().isPresent())
                .put("sni-route", flow.sniRoute().orElse(null));
        flow.totals()
                .ifPresentOrElse(
                        totals -> row.put("packets-forward", totals.packetsToTarget())
                                .put("bytes-forward", totals.bytesToTarget())
                                .put("packets-reverse", totals.packetsToClient())
                                .put("bytes-reverse", totals.bytesToClient()),
                        () -> row.putNull("packets-forward")
                                .putNull("bytes-forward")
                                .putNull("packets-reverse")
                                .putNull("bytes-reverse"));
        return row;
    }
}
