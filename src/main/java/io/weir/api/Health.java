package io.weir.api;

import io.weir.engine.Notice.HealthNotice;
import io.weir.model.Endpoint;
import io.weir.model.Subscription;
import io.weir.probe.CheckResult;
import io.weir.probe.Probe;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The health of targets, as checked or as set by the operator. {@link Proxies#find} shows the effect on weights. */
public interface Health {

    /** All targets of all proxies. */
    List<TargetHealth> list();

    /** The targets of one proxy. Refused with UNKNOWN_PROXY. */
    List<TargetHealth> of(String proxy);

    /** The health of one target; empty if there is no such proxy or target. */
    Optional<TargetHealth> find(String proxy, Endpoint target);

    /** Whether the target's health allows new connections. Refused with UNKNOWN_TARGET. */
    boolean isHealthy(String proxy, Endpoint target);

    /** Whether all targets of the proxy are healthy. Refused with UNKNOWN_PROXY. */
    default boolean isAllHealthy(String proxy) {
        return of(proxy).stream().allMatch(TargetHealth::isHealthy);
    }

    /** All targets whose health prevents new connections. */
    default List<TargetHealth> unhealthy() {
        return list().stream().filter(target -> !target.isHealthy()).toList();
    }

    /** Overrides the checks until {@link #release}. Refused with UNKNOWN_PROXY or UNKNOWN_TARGET. */
    void force(String proxy, Endpoint target, boolean healthy);

    /** Ends {@link #force}, so that the checks decide again. Refused with UNKNOWN_PROXY or UNKNOWN_TARGET. */
    void release(String proxy, Endpoint target);

    /**
     * Checks a target now. The result counts like any other, unless other nodes check the target instead of this one. Refused
     * with UNKNOWN_TARGET if the target is not checked.
     *
     * @return the result, within the timeout of the check; never completes exceptionally
     */
    CompletionStage<CheckResult> checkNow(String proxy, Endpoint target);

    /** Checks any address once by TCP. The result has no effect. Blocks until the answer or the timeout. */
    CheckResult tcp(Endpoint target, Duration timeout);

    /** Like {@link #tcp}, but sends an HTTP request. The response must be complete and have an expected status code. */
    CheckResult http(Endpoint target, String path, Duration timeout, List<Integer> expectedCodes);

    /** Like {@link #http}, over TLS. Any certificate is accepted. */
    CheckResult https(Endpoint target, String path, Duration timeout, List<Integer> expectedCodes);

    /** Checks any address once, with any check settings, and blocks until it is done. The result has no effect. */
    CheckResult once(Probe probe);

    /** Subscribes to changes of health. */
    Subscription<HealthNotice> subscribe(int capacity);
}
