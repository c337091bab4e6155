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

/** Reads and overrides the health of targets. {@link Proxies#find} shows the effect on their weights. */
public interface Health {

    List<TargetHealth> list();

    /** Returns the health of one proxy's targets. Throws RefusedException (UNKNOWN_PROXY). */
    List<TargetHealth> of(String proxy);

    /** The health of one target; empty if there is no such proxy or target. */
    Optional<TargetHealth> find(String proxy, Endpoint target);

    /** Whether the target's health allows new connections. Throws RefusedException (UNKNOWN_TARGET). */
    boolean isHealthy(String proxy, Endpoint target);

    /** Whether all targets of the proxy are healthy. Throws RefusedException (UNKNOWN_PROXY). */
    default boolean isAllHealthy(String proxy) {
        return of(proxy).stream().allMatch(TargetHealth::isHealthy);
    }

    /** Returns the targets that are not healthy, as defined by {@link TargetHealth#isHealthy}. */
    default List<TargetHealth> unhealthy() {
        return list().stream().filter(target -> !target.isHealthy()).toList();
    }

    /** Overrides the checks until {@link #release}. Throws RefusedException (UNKNOWN_PROXY or UNKNOWN_TARGET). */
    void force(String proxy, Endpoint target, boolean healthy);

    /** Ends the override set by {@link #force}. Throws RefusedException (UNKNOWN_PROXY or UNKNOWN_TARGET). */
    void release(String proxy, Endpoint target);

    /**
     * Runs a target's health check now. The result updates the target's health, unless another node is responsible for
     * checking the target. Throws RefusedException (UNKNOWN_TARGET) if the target has no health check.
     *
     * @return the result, within the timeout of the check; never completes exceptionally
     */
    CompletionStage<CheckResult> checkNow(String proxy, Endpoint target);

    /** Runs one TCP check against any address, and waits for the result. No target's health changes. */
    CheckResult tcp(Endpoint target, Duration timeout);

    /** Like {@link #tcp}, but sends an HTTP request. The response must be complete and have an expected status code. */
    CheckResult http(Endpoint target, String path, Duration timeout, List<Integer> expectedCodes);

    /** Like {@link #http}, over TLS. Any certificate is accepted. */
    CheckResult https(Endpoint target, String path, Duration timeout, List<Integer> expectedCodes);

    /** Runs one health check and returns its result, without updating any target's health. */
    CheckResult once(Probe probe);

    Subscription<HealthNotice> subscribe(int capacity);
}
