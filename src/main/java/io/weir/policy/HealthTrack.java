package io.weir.policy;

import io.weir.model.HealthCheck;
import java.util.OptionalLong;

/**
 * The result of one target's health checks.
 *
 * <pre>
 * from       success                          failure
 * UNKNOWN    HEALTHY                          UNHEALTHY
 * HEALTHY    HEALTHY                          UNHEALTHY at unhealthy-threshold
 * UNHEALTHY  HEALTHY at healthy-threshold     UNHEALTHY
 * </pre>
 *
 * A success resets the failure count, and a failure resets the success count. A target without a check (type NONE) is
 * always HEALTHY.
 *
 * @param successes the number of successes since the last failure
 * @param failures the number of failures since the last success
 * @param since when a check last changed the status; empty if no check has changed it yet
 */
public record HealthTrack(HealthCheck check, Status status, int successes, int failures, OptionalLong since) {

    public enum Status {
        /** There is no result yet. The first result sets the status. */
        UNKNOWN,
        HEALTHY,
        UNHEALTHY
    }

    public static HealthTrack of(HealthCheck check) {
        Status status = check.type() == HealthCheck.Type.NONE ? Status.HEALTHY : Status.UNKNOWN;
        return new HealthTrack(check, status, 0, 0, OptionalLong.empty());
    }

    public HealthTrack after(boolean success, long now) {
        if (check.type() == HealthCheck.Type.NONE) {
            return this;
        }
        int successCount = success ? Math.addExact(successes, 1) : 0;
        int failureCount = success ? 0 : Math.addExact(failures, 1);
        boolean isFirst = status == Status.UNKNOWN;
        if (status != Status.HEALTHY && successCount >= (isFirst ? 1 : check.healthyThreshold())) {
            return new HealthTrack(check, Status.HEALTHY, successCount, failureCount, OptionalLong.of(now));
        }
        if (status != Status.UNHEALTHY && failureCount >= (isFirst ? 1 : check.unhealthyThreshold())) {
            return new HealthTrack(check, Status.UNHEALTHY, successCount, failureCount, OptionalLong.of(now));
        }
        return new HealthTrack(check, status, successCount, failureCount, since);
    }

    /** Applies new check settings. Enabling or disabling the check resets the status; other changes keep it. */
    public HealthTrack under(HealthCheck other) {
        boolean bothEnabled = check.type() != HealthCheck.Type.NONE && other.type() != HealthCheck.Type.NONE;
        return bothEnabled ? new HealthTrack(other, status, successes, failures, since) : of(other);
    }

    /** Whether the target is healthy or has no check result yet. */
    public boolean mayServe() {
        return status != Status.UNHEALTHY;
    }
}
