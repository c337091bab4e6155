// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

/**
 * The feature that a node needs in order to take over a flow. Older features come first. For example, a Weir version
 * that supports DIRECT also supports PLAIN, SPLICED and TRANSLATED.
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
