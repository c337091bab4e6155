package io.weir.failover;

import io.weir.failover.CheckedConnection.Kind;
import io.weir.failover.Outcome.Group;
import io.weir.failover.Outcome.GroupResult;
import io.weir.failover.Outcome.NewConnections;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lists the connections that are open when a failover measurement starts, and records what happens to them afterwards.
 * Use this class only on the client's thread.
 */
final class FailoverMeasurement {

    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * If connecting takes longer than this, the first SYN was lost. TCP retransmits a SYN after one second, and this
     * limit is just below that.
     */
    private static final long SYN_TIMEOUT_NANOS = SECOND_NANOS * 9 / 10;

    /** The delay between probing one idle connection and probing the next. */
    private static final long PROBE_INTERVAL_NANOS = TimeUnit.MICROSECONDS.toNanos(250);

    /** The groups of connections that are idle unless the test sends a request. */
    private static final Set<Group> IDLE_GROUPS = EnumSet.of(Group.IDLE, Group.YOUNG, Group.YOUNGEST);

    private final Map<Group, List<CheckedConnection>> tracked = new EnumMap<>(Group.class);
    private final Set<CheckedConnection> young = new HashSet<>();
    private final List<CheckedConnection> attempts = new ArrayList<>();
    private long startedAt;
    private long longestPauseNanos;
    private long probedAt;

    boolean start(Collection<CheckedConnection> longLived, Collection<CheckedConnection> shortLived, long now) {
        reset();
        startedAt = now;
        Stream.concat(longLived.stream(), shortLived.stream())
                .filter(CheckedConnection::isEstablished)
                .forEach(connection -> group(connection, now).ifPresent(group -> {
                    connection.resetLongestStall();
                    tracked.computeIfAbsent(group, _ -> new ArrayList<>()).add(connection);
                }));
        Stream.of(Group.YOUNG, Group.YOUNGEST)
                .flatMap(group -> tracked.getOrDefault(group, List.of()).stream())
                .forEach(young::add);
        return true;
    }

    private static Optional<Group> group(CheckedConnection connection, long now) {
        long age = now - connection.establishedAt();
        return switch (connection.kind()) {
            case BUSY -> Optional.of(Group.BUSY);
            case IDLE -> Optional.of(Group.IDLE);
            case PUSH -> Optional.of(Group.PUSH);
            case YOUNG ->
                age > SECOND_NANOS
                        ? Optional.empty()
                        : Optional.of(age > SECOND_NANOS / 10 ? Group.YOUNG : Group.YOUNGEST);
        };
    }

    /**
     * Starts tracking all connections that were established before the fault, including broken ones.
     *
     * @param faultTime the time at which the test injected the fault
     */
    boolean recordFault(long faultTime) {
        Map<Boolean, List<CheckedConnection>> establishedBeforeFault = attempts.stream()
                .collect(Collectors.partitioningBy(
                        connection -> connection.establishedAt() != 0 && connection.establishedAt() <= faultTime));
        tracked.computeIfAbsent(Group.YOUNGEST, _ -> new ArrayList<>()).addAll(establishedBeforeFault.get(true));
        young.addAll(establishedBeforeFault.get(true));
        attempts.clear();
        attempts.addAll(establishedBeforeFault.get(false));
        return true;
    }

    void recordAttempt(CheckedConnection connection) {
        if (startedAt != 0) {
            attempts.add(connection);
        }
    }

    /** Records the duration of one event loop iteration. A long iteration shows that the test client stalled. */
    void recordPause(long nanos) {
        longestPauseNanos = Math.max(longestPauseNanos, nanos);
    }

    boolean tracksShortLived(CheckedConnection connection) {
        return young.contains(connection);
    }

    boolean probe(DrillTimerWheel wheel, long now) {
        probedAt = now;
        long due = now;
        for (Group group : IDLE_GROUPS) {
            for (CheckedConnection connection : tracked.getOrDefault(group, List.of())) {
                wheel.schedule(due, connection::sendRequest);
                due += PROBE_INTERVAL_NANOS;
            }
        }
        return true;
    }

    boolean anyStalled(long now) {
        return tracked.values().stream()
                .flatMap(List::stream)
                .anyMatch(connection -> connection.isStalled(waitingSince(connection), now));
    }

    /** Returns the time at which the connection began to wait for data. */
    private long waitingSince(CheckedConnection connection) {
        return connection.kind() == Kind.IDLE || connection.kind() == Kind.YOUNG ? probedAt : startedAt;
    }

    /** Ends the measurement and returns its results, including the numbers of broken and stalled connections. */
    Outcome finish(long now, int perSecond) {
        Map<Group, GroupResult> results = new EnumMap<>(Group.class);
        Map<String, Long> failures = new HashMap<>();
        tracked.forEach((group, connections) -> {
            connections.forEach(
                    connection -> connection.failure().ifPresent(cause -> failures.merge(cause, 1L, Long::sum)));
            long broken = connections.stream()
                    .filter(connection -> connection.failure().isPresent())
                    .count();
            long unresponsive = connections.stream()
                    .filter(connection -> connection.isStalled(waitingSince(connection), now))
                    .count();
            long[] stalls = connections.stream()
                    .filter(connection ->
                            connection.failure().isEmpty() && !connection.isStalled(waitingSince(connection), now))
                    .mapToLong(CheckedConnection::longestStallNanos)
                    .toArray();
            results.put(
                    group, new GroupResult(connections.size(), broken, unresponsive, Outcome.toSortedMillis(stalls)));
            connections.stream()
                    .filter(connection -> connection.isStalled(waitingSince(connection), now))
                    .forEach(CheckedConnection::close);
        });
        return new Outcome(results, summarizeAttempts(now, perSecond), failures, longestPauseNanos / 1e6);
    }

    private NewConnections summarizeAttempts(long now, int perSecond) {
        List<CheckedConnection> decided = attempts.stream()
                .filter(connection -> connection.establishedAt() != 0
                        || connection.failure().isPresent()
                        || now - connection.startedAt() > SYN_TIMEOUT_NANOS)
                .toList();
        List<CheckedConnection> unanswered = decided.stream()
                .filter(connection -> connection.establishedAt() == 0
                        || connection.establishedAt() - connection.startedAt() > SYN_TIMEOUT_NANOS)
                .toList();
        double unansweredMillis = unanswered.isEmpty()
                ? 0
                : (unanswered.getLast().startedAt() - unanswered.getFirst().startedAt()) / 1e6
                        + 1e3 / Math.max(1, perSecond);
        double slowestMillis = decided.stream()
                        .filter(connection -> connection.establishedAt() != 0)
                        .mapToLong(connection -> connection.establishedAt() - connection.startedAt())
                        .max()
                        .orElse(0)
                / 1e6;
        long failed = decided.stream()
                .filter(connection -> connection.establishedAt() == 0)
                .count();
        long broken = decided.stream()
                .filter(connection ->
                        connection.establishedAt() != 0 && connection.failure().isPresent())
                .count();
        return new NewConnections(decided.size(), failed, broken, unansweredMillis, slowestMillis);
    }

    void reset() {
        tracked.clear();
        young.clear();
        attempts.clear();
        longestPauseNanos = 0;
        startedAt = 0;
    }
}
