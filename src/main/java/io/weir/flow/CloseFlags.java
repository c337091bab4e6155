// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

/** The FINs and RSTs seen on a TCP connection. Replication frames and the BPF code use the same bits. */
public record CloseFlags(int bits) {

    public static final int CLIENT_FIN = 1;
    public static final int TARGET_FIN = 2;

    /** Either end has sent an RST. */
    public static final int RESET = 4;

    /** Weir has ended the connection, for example at an operator's request. Only close events carry this flag. */
    public static final int DELETED = 8;

    /** The target has sent an RST, or has sent a FIN and then acknowledged the client's FIN. */
    public static final int CLOSED_BY_TARGET = 16;

    static final int ALL = CLIENT_FIN | TARGET_FIN | RESET | DELETED | CLOSED_BY_TARGET;

    public static final CloseFlags NONE = new CloseFlags(0);

    public static CloseFlags masked(int flags) {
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
