package io.weir.node.operations;

import io.weir.model.Feed;
import io.weir.model.IpAddress;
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

/** Gives the Java API access to health checks and name lookups. By default, the methods report no checks. */
@FunctionalInterface
public interface Probes {

    /** Resolves a host name, and may block on DNS. Returns an empty list if no address is known. */
    List<IpAddress> resolve(String host);

    default Map<ProxyTarget, HealthProber.Standing> standings() {
        return Map.of();
    }

    /** The peers that check a target instead of this node. */
    default Set<NodeId> checkedBy(ProxyTarget target) {
        return Set.of();
    }

    /** Checks a target now, even if it is assigned to other nodes. Returns empty if it has no health check. */
    default Optional<CompletionStage<CheckResult>> checkNow(ProxyTarget target) {
        return Optional.empty();
    }

    /** The status of each target host name, sorted by name. */
    default Collection<NameStatus> names() {
        return List.of();
    }

    /** Resolves a name now. Empty if no target uses the name. */
    default Optional<CompletionStage<NameStatus>> resolveNow(String host) {
        return Optional.empty();
    }

    default Subscription<NameStatus> subscribe(int capacity) {
        return new Feed<NameStatus>().subscribe(capacity);
    }
}
