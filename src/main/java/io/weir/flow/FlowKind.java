// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

/**
 * The feature that a node must support to take over a flow. A version that supports one kind supports all earlier
 * kinds.
 */
public enum FlowKind {
    PLAIN,
    SPLICED,
    /** The flow's source address is translated. */
    TRANSLATED,
    /** The flow's target answers the client directly. */
    DIRECT,
    /** The flow's translated source address cannot move to another host, so the flow is never replicated. */
    HOST_BOUND;

    public static final FlowKind NEWEST = DIRECT;

    /** Whether a node that supports this kind also supports the other. */
    boolean covers(FlowKind other) {
        return compareTo(other) >= 0;
    }
}
