// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

/**
 * Classifies a flow by the feature that a peer needs in order to take it over. The kinds are listed in the order in
 * which Weir gained them, so a peer that supports one kind also supports all kinds before it.
 */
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
        return compareTo(other) >= 0;
    }
}
