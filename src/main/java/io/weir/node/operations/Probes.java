package io.weir.node.operations;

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

/** Gives the Java API access to health checks and name lookups. */
public interface Probes {

    /** Resolves a host name, and may block on DNS. Returns an empty list if no address is known. */
    List<IpAddress> resolve(String host);

    Map<ProxyTarget, HealthProber.Standing> standings();

    /** The peers that run this target's health check for us. */
    Set<NodeId> checkedBy(ProxyTarget target);

    /** Checks a target now, even if peers normally check it. Returns empty if it has no health check. */
    Optional<CompletionStage<CheckResult>> checkNow(ProxyTarget target);

    /** Returns the DNS status of each host name that a target uses, sorted by name. */
    Collection<NameStatus> names();

    /** Looks up a host name in DNS now. Returns empty if no target uses the name. */
    Optional<CompletionStage<NameStatus>> resolveNow(String host);

    Subscription<NameStatus> subscribe(int capacity);
}
