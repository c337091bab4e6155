// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** What happens to the established TCP connections of a target that has failed or was removed. */
public enum OnUnhealthy {
    KEEP,
    /** Weir closes the target's connections, and sends their clients a TCP reset. */
    RESET
}
