// SPDX-License-Identifier: Apache-2.0
package io.weir.config.schema;

/** Limits of settings that the configuration parser shares with {@code weir import} and the admin API. */
public final class SettingLimits {

    /** The highest error threshold of a circuit breaker. */
    public static final int MAX_CIRCUIT_ERRORS = 1_000_000;

    /** The shortest period over which a circuit breaker counts errors. */
    public static final long MIN_CIRCUIT_WINDOW_MS = 1_000;

    /** The longest window and the longest reset timeout of a circuit breaker. */
    public static final long MAX_CIRCUIT_PERIOD_MS = 3_600_000;

    /** The longest step of a slow start. */
    public static final long MAX_RECOVERY_STEP_SECONDS = 3_600;

    /** The shortest timeout of a drain, in the configuration and in a request to the admin API. */
    public static final long MIN_DRAIN_TIMEOUT_MS = 1_000;

    private SettingLimits() {}
}
