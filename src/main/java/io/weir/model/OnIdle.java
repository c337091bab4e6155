// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** What happens to a TCP connection that has been idle for longer than its timeout. */
public enum OnIdle {
    /** The connection stays open for as long as the flow table has room. */
    KEEP,
    /** The client and the target get a TCP reset. */
    RESET
}
