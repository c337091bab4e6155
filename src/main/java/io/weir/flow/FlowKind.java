// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

/** How a flow is forwarded. The order matters: an older Weir version supports only the first few kinds. */
public enum FlowKind {
    PLAIN,
    SPLICED,
    /** The flow uses source NAT. */
    TRANSLATED,
    /** The flow uses direct server return. */
    DIRECT,
    /** The flow uses source NAT between IPv4 and IPv6. */
    CROSS_FAMILY,
    /** The flow uses source NAT with an address that cannot move to another host, so it is never replicated. */
    HOST_BOUND;

    public static final FlowKind NEWEST = CROSS_FAMILY;

    boolean covers(FlowKind other) {
        return ordinal() >= other.ordinal();
    }
}
