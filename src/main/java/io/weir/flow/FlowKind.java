// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

/** What a node must know to carry a flow on. A version that knows one kind knows those before it. */
public enum FlowKind {
    PLAIN,
    SPLICED,
    /** Its source is translated. */
    TRANSLATED,
    /** Its target answers the client directly. */
    DIRECT,
    /** Its source address stays with its host, so no peer is told of it. */
    HOST_BOUND;

    public static final FlowKind NEWEST = DIRECT;

    /** Whether a node that supports this kind also supports the other. */
    boolean covers(FlowKind other) {
        return compareTo(other) >= 0;
    }
}
