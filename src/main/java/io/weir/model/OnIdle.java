// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** What happens to a TCP connection that has been idle for longer than its timeout. */
public enum OnIdle {
    /** The connection stays open unless the flow table runs out of space. */
    KEEP,
    /** The client and the target get a TCP reset. */
    RESET
}
