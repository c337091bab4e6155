// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** What becomes of the established TCP connections of a target that has failed or was removed. */
public enum OnUnhealthy {
    KEEP,
    /** They are ended, and their clients get a reset. */
    RESET
}
