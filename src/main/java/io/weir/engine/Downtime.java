// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import java.util.Optional;

/**
 * How long a target has been down since this process started. A target is down while it is unhealthy (unless it is
 * forced up), while it is forced down, and while its circuit is open. A drain does not make it down.
 *
 * @param totalMs the sum of all periods in which the target was down, including the current period
 * @param lastChangeMs the time since the target last went down or came up; empty if it has never been down
 */
public record Downtime(boolean isDown, long totalMs, Optional<Long> lastChangeMs) {

    public static final Downtime NONE = new Downtime(false, 0, Optional.empty());
}
