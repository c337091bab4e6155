package io.weir.cli.render;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * One page of {@code weir top}: the traffic between two samples. With {@code --json}, this record is printed as JSON.
 *
 * @param failedWithoutTargetPerSec for each proxy, the rate of connections that failed before a target was chosen
 */
public record TopFrame(List<TopRow> targets, Map<String, Double> failedWithoutTargetPerSec) {

    /** The number of screen lines that are not target rows: 3 header lines, the table heading and the footer. */
    private static final int NON_ROW_LINES = 5;

    /** Computes the traffic rates between two samples, with one row for each pair of proxy and target. */
    public static TopFrame between(List<TargetRow> targets, TrafficCounters before, TrafficCounters now) {
        double seconds = Math.max(1, now.nanos() - before.nanos()) / 1e9;
        Map<TargetRow.Key, TopRow> rows = LinkedHashMap.newLinkedHashMap(targets.size());
        for (TargetRow row : targets) {
            rows.computeIfAbsent(row.key(), key -> TopRow.between(row, before.orZero(key), now.orZero(key), seconds));
        }
        Map<String, Long> failedBefore = before.failedWithoutTarget();
        Map<String, Double> noTargetRates = new TreeMap<>();
        now.failedWithoutTarget()
                .forEach((proxy, count) ->
                        noTargetRates.put(proxy, TopRow.rate(failedBefore.getOrDefault(proxy, 0L), count, seconds)));
        noTargetRates.values().removeIf(rate -> rate == 0);
        return new TopFrame(List.copyOf(rows.values()), noTargetRates);
    }

    public TopFrame sorted(TopRow.Order order, boolean reversed) {
        Comparator<TopRow> comparator = reversed ? order.comparator.reversed() : order.comparator;
        return new TopFrame(targets.stream().sorted(comparator).toList(), failedWithoutTargetPerSec);
    }

    public List<String> lines(String header, TopRow.Order order, boolean reversed, int width, int height) {
        List<TopRow> sorted = sorted(order, reversed).targets;
        int rowCount = Math.min(sorted.size(), Math.max(1, height - NON_ROW_LINES));
        List<String> lines = new ArrayList<>(List.of(header, totals(), noTargetLine()));
        lines.addAll(table(sorted.subList(0, rowCount)).lines());
        if (rowCount < sorted.size()) {
            lines.add("and " + (sorted.size() - rowCount) + " more");
        }
        return lines.stream()
                .limit(height)
                .map(line -> line.length() > width ? line.substring(0, width) : line)
                .toList();
    }

    private String totals() {
        double opened = targets.stream().mapToDouble(TopRow::openedPerSec).sum();
        long active = targets.stream().mapToLong(TopRow::active).sum();
        double tx = targets.stream().mapToDouble(TopRow::bytesToTargetPerSec).sum();
        double rx = targets.stream().mapToDouble(TopRow::bytesToClientPerSec).sum();
        return TextFormat.count(opened) + " new/s, " + active + " active, " + rate(tx) + " to targets, " + rate(rx)
                + " from them";
    }

    private String noTargetLine() {
        return failedWithoutTargetPerSec.entrySet().stream()
                .map(proxy -> proxy.getKey() + ": " + TextFormat.count(proxy.getValue())
                        + " failures/s before target selection")
                .collect(Collectors.joining(", "));
    }

    private static String rate(double rate) {
        String amount = TextFormat.count(rate);
        return amount + (amount.contains(" ") ? "" : " ") + "B/s";
    }

    private static Table table(List<TopRow> rows) {
        Table table = new Table(
                "PROXY", "TARGET", "EFFECTIVE", "NEW/s", "FAIL/s", "ACTIVE", "PKT/s", "TO B/s", "FROM B/s", "REASON");
        for (TopRow row : rows) {
            table.row(
                    row.proxyName(),
                    row.targetId(),
                    row.effectiveWeight(),
                    TextFormat.count(row.openedPerSec()),
                    TextFormat.count(row.failedPerSec()),
                    row.active(),
                    TextFormat.count(row.packetsPerSec()),
                    TextFormat.count(row.bytesToTargetPerSec()),
                    TextFormat.count(row.bytesToClientPerSec()),
                    row.reason());
        }
        return table;
    }
}
