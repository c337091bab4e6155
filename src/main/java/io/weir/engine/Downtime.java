// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import java.util.Optional;

/**
 * How long a target has been out of service because of health checks, its circuit breaker or an override.
 *
 * @param totalMs the total so far, including a current outage
 * @param lastChangeMs the time since it last went up or down
 */
public record Downtime(boolean isDown, long totalMs, Optional<Long> lastChangeMs) {

    public static final Downtime NONE = new Downtime(false, 0, Optional.empty());
}
