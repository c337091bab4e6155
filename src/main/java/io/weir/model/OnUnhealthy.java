// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** What happens to the established TCP connections of a target that has failed or was removed. */
public enum OnUnhealthy {
    KEEP,
    /** The connections are closed, and their clients get a TCP reset. */
    RESET
}
