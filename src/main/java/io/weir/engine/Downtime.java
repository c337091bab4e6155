// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import java.util.Optional;

/**
 * How long a target has been down since this process started. A target is down if it is unhealthy, is forced down, or
 * has an open circuit. Forcing it up overrides its health checks. A drain is not downtime.
 *
 * @param totalMs the sum of all periods in which the target was down, including the current period
 * @param lastChangeMs the time since the target last went down or came up; empty if it has never been down
 */
public record Downtime(boolean isDown, long totalMs, Optional<Long> lastChangeMs) {

    public static final Downtime NONE = new Downtime(false, 0, Optional.empty());
}
