package io.weir.node.operations;

import io.weir.model.Feed;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.probe.CheckResult;
import io.weir.probe.HealthProber;
import io.weir.probe.NameStatus;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/** A stub of {@link Probes} that only does one-time DNS lookups. It runs no health checks and no DNS refreshes. */
@FunctionalInterface
public interface IdleProbes extends Probes {

    @Override
    default Map<ProxyTarget, HealthProber.Standing> standings() {
        return Map.of();
    }

    @Override
    default Set<NodeId> checkedBy(ProxyTarget target) {
        return Set.of();
    }

    @Override
    default Optional<CompletionStage<CheckResult>> checkNow(ProxyTarget target) {
        return Optional.empty();
    }

    @Override
    default Collection<NameStatus> names() {
        return List.of();
    }

    @Override
    default Optional<CompletionStage<NameStatus>> resolveNow(String host) {
        return Optional.empty();
    }

    @Override
    default Subscription<NameStatus> subscribe(int capacity) {
        return new Feed<NameStatus>().subscribe(capacity);
    }
}
