// SPDX-License-Identifier: Apache-2.0
package io.weir.config.schema;

/** Limits of settings that the configuration parser shares with {@code weir import} and the admin API. */
public final class SettingLimits {

    public static final int MAX_CIRCUIT_ERRORS = 1_000_000;

    public static final long MIN_CIRCUIT_WINDOW_MS = 1_000;

    /** The upper limit for a circuit breaker's window and for its reset timeout. */
    public static final long MAX_CIRCUIT_PERIOD_MS = 3_600_000;

    public static final long MAX_RECOVERY_STEP_SECONDS = 3_600;

    public static final long MIN_DRAIN_TIMEOUT_MS = 1_000;

    private SettingLimits() {}
}
