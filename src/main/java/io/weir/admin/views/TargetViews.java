package io.weir.admin.views;

import io.weir.admin.ManagedNode;
import io.weir.api.CircuitReport;
import io.weir.api.DrainReport;
import io.weir.api.TargetHealth;
import io.weir.engine.CircuitStatus;
import io.weir.engine.Downtime;
import io.weir.engine.DrainStatus;
import io.weir.engine.GroupName;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.MappedList;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.model.SourceRoute.Source;
import io.weir.model.TargetSource;
import io.weir.policy.Cause;
import io.weir.policy.HealthTrack;
import io.weir.policy.Weights;
import io.weir.probe.CheckResult;
import io.weir.probe.HealthProber.Standing;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

public final class TargetViews {

    private TargetViews() {}

    /**
     * The health and weight of one target. See also {@link TargetHealth}.
     *
     * @param destination the configured host and port; for a discovered target, the SRV name or file that lists it
     * @param source the source route that the target belongs to
     * @param sinceMs the time since {@code status} changed
     * @param reason explains the effective weight to humans
     * @param cause why the target is down or excluded; also set while it serves as a last resort
     * @param openConnections set only if the target has a connection limit
     * @param lastChangeMs the time since {@code down} changed
     */
    public record TargetHealthView(
            String targetId,
            String destination,
            Optional<String> name,
            Optional<String> source,
            Optional<String> sniHostname,
            HealthTrack.Status status,
            Optional<Boolean> forced,
            String lastError,
            Optional<Long> sinceMs,
            boolean checkedHere,
            List<String> checkedBy,
            List<String> checkedByNames,
            int originalWeight,
            int effectiveWeight,
            String reason,
            ReasonKind reasonKind,
            Optional<Cause> cause,
            boolean backup,
            Optional<Integer> openConnections,
            Optional<Integer> maxConnections,
            boolean discovered,
            Optional<Double> checkDurationMs,
            boolean down,
            long downtimeMs,
            Optional<Long> lastChangeMs)
            implements RowSerializer.Row {

        @Override
        public Object[] components() {
            return new Object[] {
                targetId,
                destination,
                name,
                source,
                sniHostname,
                status,
                forced,
                lastError,
                sinceMs,
                checkedHere,
                checkedBy,
                checkedByNames,
                originalWeight,
                effectiveWeight,
                reason,
                reasonKind,
                cause,
                backup,
                openConnections,
                maxConnections,
                discovered,
                checkDurationMs,
                down,
                downtimeMs,
                lastChangeMs
            };
        }
    }

    enum ReasonKind {
        CONFIGURED,
        ROUND_ROBIN,
        LEAST_CONNECTIONS,
        REDISTRIBUTED,
        EXCLUDED,
        NO_TARGET_LEFT,
        ALL_FAILED,
        HALF_OPEN,
        RECOVERING
    }

    /** A proxy's targets and weights. All three lists have the same order: default targets, then route targets. */
    public record HealthView(
            String proxyName,
            List<TargetHealthView> targets,
            List<Integer> originalWeights,
            List<Integer> effectiveWeights) {}

    public record DrainView(
            String targetId,
            String proxyName,
            DrainStatus.State status,
            long elapsedMs,
            long timeoutMs,
            long currentConnections,
            long initialConnections,
            List<String> uncountedPeers,
            List<String> uncountedPeerNames) {}

    /** The JSON form of a {@link CircuitReport}. {@code sinceMs} is the time since the circuit opened. */
    public record CircuitView(
            String targetId,
            String proxyName,
            CircuitStatus.State state,
            double errorRate,
            String why,
            Optional<Long> sinceMs,
            boolean held)
            implements RowSerializer.Row {

        @Override
        public Object[] components() {
            return new Object[] {targetId, proxyName, state, errorRate, why, sinceMs, held};
        }
    }

    public static HealthView health(ProxyStatus proxy, Map<ProxyTarget, TargetHealth> health, ManagedNode node) {
        List<TargetHealthView> targets = new ArrayList<>();
        for (PoolStatus pool : PoolStatus.of(proxy, node)) {
            pool.status().targets().forEach(target -> targets.add(view(pool, target, health)));
        }
        List<Integer> original = MappedList.of(targets, TargetHealthView::originalWeight);
        List<Integer> effective = MappedList.of(targets, TargetHealthView::effectiveWeight);
        return new HealthView(proxy.proxy().name(), targets, original, effective);
    }

    private static TargetHealthView view(PoolStatus pool, TargetStatus status, Map<ProxyTarget, TargetHealth> health) {
        ManagedNode node = pool.node();
        GroupName name = pool.name();
        Optional<TargetHealth> report =
                status.endpoint().map(endpoint -> health.get(new ProxyTarget(name.proxy(), endpoint)));
        Set<NodeId> checkers = report.map(TargetHealth::checkedBy).orElse(Set.of());
        int limit = node.load().limit(status.index());
        int open = limit > 0 ? node.load().open(status.index()) : 0;
        Downtime downtime =
                report.map(TargetHealth::target).map(node.downtime()).orElse(Downtime.NONE);
        return new TargetHealthView(
                PoolStatus.id(status),
                status.target().destination().text(),
                pool.status().group().options(status.target()).name(),
                name.route().map(Source::text),
                name.serverName(),
                report.map(TargetHealth::status).orElse(HealthTrack.Status.UNKNOWN),
                report.flatMap(TargetHealth::forced),
                report.map(TargetHealth::error).orElse(""),
                report.flatMap(TargetHealth::since).map(TargetViews::millisSince),
                report.flatMap(TargetHealth::checks).isPresent(),
                names(checkers, NodeId::name),
                names(checkers, node.cluster()::nameOf),
                status.target().weight(),
                status.weight(),
                pool.reason(status, open, limit),
                pool.kind(status.reason()),
                cause(status.reason()),
                pool.status().isBackup(status),
                limit > 0 ? Optional.of(open) : Optional.empty(),
                limit > 0 ? Optional.of(limit) : Optional.empty(),
                TargetSource.of(status.target().destination()).isPresent(),
                report.flatMap(TargetHealth::checks).flatMap(Standing::last).flatMap(TargetViews::durationMs),
                downtime.isDown(),
                downtime.totalMs(),
                downtime.lastChangeMs());
    }

    public static Optional<Double> durationMs(CheckResult result) {
        return switch (result) {
            case CheckResult.Passed passed -> Optional.of(Views.millis(passed.latency()));
            case CheckResult.Failed failed -> Optional.of(Views.millis(failed.latency()));
            case CheckResult.NotMade _ -> Optional.empty();
        };
    }

    private static Optional<Cause> cause(Weights.Reason reason) {
        return switch (reason) {
            case Weights.Reason.Excluded excluded ->
                Optional.of(excluded.exclusion().cause());
            case Weights.Reason.AllFailed failed -> Optional.of(failed.own());
            default -> Optional.empty();
        };
    }

    private static long millisSince(Instant moment) {
        return Math.max(0, Duration.between(moment, Instant.now()).toMillis());
    }

    private static List<String> names(Set<NodeId> nodes, Function<NodeId, String> nameOf) {
        return nodes.isEmpty() ? List.of() : nodes.stream().sorted().map(nameOf).toList();
    }

    public static DrainView of(DrainReport drain, Function<NodeId, String> nameOf) {
        return new DrainView(
                drain.target().endpoint().toString(),
                drain.target().proxy(),
                drain.state(),
                drain.elapsed().toMillis(),
                drain.timeout().toMillis(),
                drain.current(),
                drain.initial(),
                names(drain.uncounted(), NodeId::name),
                names(drain.uncounted(), nameOf));
    }

    public static CircuitView of(CircuitReport circuit) {
        return new CircuitView(
                circuit.target().endpoint().toString(),
                circuit.target().proxy(),
                circuit.state(),
                circuit.errorRate(),
                circuit.why(),
                circuit.since().map(TargetViews::millisSince),
                circuit.isHeld());
    }
}
