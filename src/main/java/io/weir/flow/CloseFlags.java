// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

/**
 * The FINs and RSTs seen on a TCP connection.
 *
 * @param bits the constants of this class. They have the same values in frames and in the data path's {@code enum
 *     flow_flag}
 */
public record CloseFlags(int bits) {

    public static final int CLIENT_FIN = 1;
    public static final int TARGET_FIN = 2;

    /** Either end has sent an RST. */
    public static final int RESET = 4;

    /** An operator or {@code :on-unhealthy :reset} has ended the connection. Sent only with the flow's close event. */
    public static final int DELETED = 8;

    /** The target has sent an RST, or has acknowledged the client's FIN after its own. */
    public static final int CLOSED_BY_TARGET = 16;

    static final int ALL = CLIENT_FIN | TARGET_FIN | RESET | DELETED | CLOSED_BY_TARGET;

    /** An open connection, or a UDP flow. */
    public static final CloseFlags NONE = new CloseFlags(0);

    /** Extracts the close flags from the flags of a flow record. */
    public static CloseFlags among(int flags) {
        return (flags & ALL) == 0 ? NONE : new CloseFlags(flags & ALL);
    }

    boolean isEmpty() {
        return bits == 0;
    }

    /** Whether either side may still send data. */
    boolean isOpen() {
        return bits == 0 || bits == CLIENT_FIN || bits == TARGET_FIN;
    }

    boolean isDeleted() {
        return (bits & DELETED) != 0;
    }
}
