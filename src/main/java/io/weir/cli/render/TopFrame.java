package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.cli.client.NodeClient;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The traffic of targets between two samples.
 *
 * @param unserved failed connections a second that got no target, by proxy
 */
public record TopFrame(List<TopRow> rows, Map<String, Double> unserved) {

    /** The lines beside the rows: the headers of page and table, and the number of hidden rows. */
    private static final int OTHER_LINES = 5;

    /** The counters at one time, as {@link TargetRows}. */
    public record Sample(long nanos, JsonNode targets, JsonNode unserved) {

        public static Sample at(NodeClient node) {
            JsonNode traffic = node.get("traffic");
            ObjectNode unserved = JsonNodeFactory.instance.objectNode();
            traffic.path("failures")
                    .valueStream()
                    .filter(row -> !row.hasNonNull("target-id"))
                    .forEach(row -> {
                        String proxy = row.path("proxy-name").asText();
                        unserved.put(
                                proxy,
                                unserved.path(proxy).asLong()
                                        + row.path("connections").asLong());
                    });
            return new Sample(System.nanoTime(), TargetRows.of(node.get("health"), traffic), unserved);
        }
    }

    /** The traffic between two samples. A target that is in several groups of a proxy has one row. */
    public static TopFrame between(Sample before, Sample now) {
        Map<List<String>, JsonNode> old = new HashMap<>();
        before.targets().forEach(row -> old.putIfAbsent(TargetRows.key(row), row));
        double seconds = Math.max(1, now.nanos() - before.nanos()) / 1e9;
        Map<List<String>, TopRow> rows = new LinkedHashMap<>();
        now.targets()
                .forEach(row -> rows.computeIfAbsent(
                        TargetRows.key(row),
                        key -> TopRow.between(old.getOrDefault(key, MissingNode.getInstance()), row, seconds)));
        Map<String, Double> unserved = new TreeMap<>();
        now.unserved()
                .forEachEntry((proxy, count) ->
                        unserved.put(proxy, TopRow.rate(before.unserved().path(proxy), count, seconds)));
        unserved.values().removeIf(rate -> rate == 0);
        return new TopFrame(List.copyOf(rows.values()), unserved);
    }

    private List<TopRow> sorted(TopRow.Order order, boolean reversed) {
        Comparator<TopRow> comparator = order.comparator();
        return rows.stream()
                .sorted(reversed ? comparator.reversed() : comparator)
                .toList();
    }

    /**
     * @param head first line of the page
     * @param width longest line
     * @param height most lines
     */
    public List<String> lines(String head, TopRow.Order order, boolean reversed, int width, int height) {
        List<TopRow> sorted = sorted(order, reversed);
        int shown = Math.min(sorted.size(), Math.max(1, height - OTHER_LINES));
        List<String> lines = new ArrayList<>(List.of(head, totals(), unservedLine()));
        lines.addAll(table(sorted.subList(0, shown)).lines());
        if (shown < sorted.size()) {
            lines.add("and " + (sorted.size() - shown) + " more");
        }
        return lines.stream()
                .limit(height)
                .map(line -> line.length() > width ? line.substring(0, width) : line)
                .toList();
    }

    private String totals() {
        double opened = rows.stream().mapToDouble(TopRow::opened).sum();
        long active = rows.stream().mapToLong(TopRow::active).sum();
        double to = rows.stream().mapToDouble(TopRow::bytesToTarget).sum();
        double from = rows.stream().mapToDouble(TopRow::bytesToClient).sum();
        return CountFormat.text(opened) + " new/s, " + active + " active, " + bytes(to) + " to targets, " + bytes(from)
                + " from them";
    }

    private String unservedLine() {
        return unserved.entrySet().stream()
                .map(proxy -> CountFormat.text(proxy.getValue()) + "/s of " + proxy.getKey() + " fail without a target")
                .collect(Collectors.joining(", "));
    }

    private static String bytes(double rate) {
        String amount = CountFormat.text(rate);
        return amount + (amount.contains(" ") ? "" : " ") + "B/s";
    }

    private static Table table(List<TopRow> rows) {
        Table table =
                new Table("PROXY", "TARGET", "NOW", "NEW/s", "FAIL/s", "ACTIVE", "PKT/s", "TO B/s", "FROM B/s", "WHY");
        rows.forEach(row -> table.row(
                row.proxy(),
                row.target(),
                row.weight(),
                CountFormat.text(row.opened()),
                CountFormat.text(row.failed()),
                row.active(),
                CountFormat.text(row.packets()),
                CountFormat.text(row.bytesToTarget()),
                CountFormat.text(row.bytesToClient()),
                row.reason()));
        return table;
    }

    public ObjectNode json(TopRow.Order order, boolean reversed) {
        ObjectNode frame = JsonNodeFactory.instance.objectNode();
        ArrayNode targets = frame.putArray("targets");
        sorted(order, reversed).forEach(row -> targets.add(row.json()));
        unserved.forEach(frame.putObject("failed-without-target-per-sec")::put);
        return frame;
    }
}
