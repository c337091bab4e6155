package io.weir.bench;

import static io.weir.bench.FailoverOptions.WEIR;

import io.weir.failover.Drill.Result;
import io.weir.failover.Outcome;
import io.weir.failover.Outcome.Group;
import io.weir.failover.Outcome.GroupResult;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

/** Turns the results of the failover benchmark into report rows, with one column for each load balancer. */
final class FailoverRows {

    private static final Timer ADVERT_INTERVAL = new Timer("VRRP advert interval", 50);
    private static final Timer VRRP_TIMEOUT = new Timer("three VRRP adverts", 3 * ADVERT_INTERVAL.millis());
    private static final int TCP_MIN_RTO_MILLIS = 200;
    private static final Timer FAILOVER_AND_RETRANSMISSION =
            new Timer("three VRRP adverts and a retransmission", VRRP_TIMEOUT.millis() + TCP_MIN_RTO_MILLIS);

    private final Map<FailoverCase, Map<String, Result>> results = new LinkedHashMap<>();

    /**
     * A failover scenario and its performance goals.
     *
     * @param maxStall the limit for the 99th percentile of connection stalls
     * @param limitsRefusals whether the time during which new connections fail has a goal
     */
    record FailoverCase(String label, Optional<Timer> maxStall, boolean limitsRefusals) {

        static FailoverCase nodeFailure(String label) {
            return new FailoverCase(label, Optional.of(FAILOVER_AND_RETRANSMISSION), true);
        }

        static FailoverCase planned(String label) {
            return new FailoverCase(label, Optional.of(ADVERT_INTERVAL), true);
        }

        static FailoverCase noFault(String label) {
            return new FailoverCase(label, Optional.empty(), true);
        }

        /**
         * Creates an ECMP scenario: a SYN and its SYN-ACK can pass through different nodes. This scenario has no
         * performance goals.
         */
        static FailoverCase ecmp(String label) {
            return new FailoverCase(label, Optional.empty(), false);
        }
    }

    /** Stores a result and prints it as a progress message, because the full report takes minutes to complete. */
    void add(String contender, FailoverCase failoverCase, Result result) {
        results.computeIfAbsent(failoverCase, _ -> new LinkedHashMap<>()).put(contender, result);
        Outcome outcome = result.outcome();
        System.err.printf(
                Locale.ROOT,
                "weir: %s, %s: %,d of %,d connections live, %,d broken, %,d packets lost; busy ones waited %.0f ms (50 %%), %.0f ms (99 %%), the client paused %.0f ms%n",
                contender,
                failoverCase.label(),
                outcome.survivors(),
                outcome.total(),
                outcome.broken(),
                result.retransmits(),
                outcome.of(Group.BUSY).stallQuantile(0.5),
                outcome.of(Group.BUSY).stallQuantile(0.99),
                outcome.pauseMillis());
    }

    List<Row> rows() {
        List<Row> rows = new ArrayList<>();
        results.forEach((failoverCase, byContender) -> rows.addAll(rows(failoverCase, byContender)));
        return rows;
    }

    private static List<Row> rows(FailoverCase failoverCase, Map<String, Result> results) {
        String name = failoverCase.label() + ": ";
        List<Row> rows = new ArrayList<>();
        rows.add(atLeast(
                        100,
                        row(
                                name + "survivors older than 0.1 s",
                                "%",
                                results,
                                result -> survivalPercent(
                                        result.outcome(), Group.BUSY, Group.IDLE, Group.PUSH, Group.YOUNG)))
                .withNote(failures(results)));
        rows.add(atLeast(
                99.9,
                row(
                        name + "survivors of the last second",
                        "%",
                        results,
                        result -> survivalPercent(result.outcome(), Group.YOUNG, Group.YOUNGEST))));
        rows.add(atMost(
                0,
                row(
                        name + "reset, closed or wrong",
                        "connections",
                        results,
                        result -> result.outcome().broken())));
        if (results.values().stream().noneMatch(result -> Double.isNaN(result.movedMillis()))) {
            rows.add(row(name + "VIP on another node after", "ms", results, Result::movedMillis));
        }
        rows.add(row(name + "packets lost", "packets", results, Result::retransmits));
        for (Group group : List.of(Group.BUSY, Group.PUSH)) {
            String prefix = name + "stall of " + group.name().toLowerCase(Locale.ROOT) + " ";
            rows.add(row(prefix + "p50", "ms", results, groupMetric(group, stats -> stats.stallQuantile(0.5))));
            Row p99 = row(prefix + "p99", "ms", results, groupMetric(group, stats -> stats.stallQuantile(0.99)));
            rows.add(failoverCase.maxStall().map(timer -> atMost(1, timer, p99)).orElse(p99));
            rows.add(row(prefix + "max", "ms", results, groupMetric(group, stats -> stats.stallQuantile(1))));
        }
        rows.add(row(
                name + "longest pause of the client itself",
                "ms",
                results,
                result -> result.outcome().pauseMillis()));
        Row refused = row(
                name + "new connections refused for",
                "ms",
                results,
                result -> result.outcome().fresh().refusedMillis());
        rows.add(failoverCase.limitsRefusals() ? atMost(2, VRRP_TIMEOUT, refused) : refused);
        rows.add(row(
                name + "new connections that broke, or were never answered",
                "connections",
                results,
                result -> result.outcome().fresh().broken()
                        + result.outcome().fresh().failed()));
        return rows;
    }

    private static Row atMost(double limit, Row row) {
        return withGoals(row, name -> Goal.atMost(name, row.median(name), limit));
    }

    private static Row atMost(double factor, Timer timer, Row row) {
        return withGoals(row, name -> timer.atMost(name, row.median(name), factor));
    }

    private static Row atLeast(double limit, Row row) {
        return withGoals(row, name -> Goal.atLeast(name, row.median(name), limit));
    }

    /** Adds a performance goal for each Weir result in the row. A row can have one Weir result per forwarding mode. */
    private static Row withGoals(Row row, Function<String, Goal> goal) {
        List<Goal> goals = row.values().keySet().stream()
                .filter(name -> name.startsWith(WEIR))
                .map(goal)
                .toList();
        return new Row(row.name(), row.unit(), row.values(), goals, row.note());
    }

    private static ToDoubleFunction<Result> groupMetric(Group group, ToDoubleFunction<GroupResult> metric) {
        return result -> metric.applyAsDouble(result.outcome().of(group));
    }

    /** The percentage of these groups' connections that survived the failover; 100 if the groups are empty. */
    private static double survivalPercent(Outcome outcome, Group... groups) {
        long total = 0;
        long survivors = 0;
        for (Group group : groups) {
            total += outcome.of(group).total();
            survivors += outcome.of(group).survivors();
        }
        return total == 0 ? 100 : 100.0 * survivors / total;
    }

    private static String failures(Map<String, Result> results) {
        StringBuilder note = new StringBuilder();
        results.forEach((name, result) -> {
            if (!result.outcome().failures().isEmpty()) {
                note.append(name)
                        .append(": ")
                        .append(result.outcome().failures())
                        .append(' ');
            }
        });
        return note.toString().strip();
    }

    private static Row row(String name, String unit, Map<String, Result> results, ToDoubleFunction<Result> metric) {
        Map<String, Samples> values = new LinkedHashMap<>();
        results.forEach((contender, result) -> values.put(contender, new Samples(metric.applyAsDouble(result))));
        return Row.of(name, unit, values);
    }
}
