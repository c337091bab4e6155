package io.weir.packet;

/** The kernel hooks at which the data path's BPF programs receive packets. */
public enum Hook {
    /** The XDP hook. After XDP_PASS, a packet continues to TC ingress ({@link #INGRESS}). */
    XDP(2, 1),
    INGRESS(-1, 2),
    /** Replies enter at TC egress, while requests still enter at TC ingress. */
    EGRESS(-1, 2);

    private static final int XDP_TX = 3;
    private static final int XDP_REDIRECT = 4;
    private static final int TC_REDIRECT = 7;

    private final int passAction;
    private final int dropAction;

    Hook(int passAction, int dropAction) {
        this.passAction = passAction;
        this.dropAction = dropAction;
    }

    /** The action that a BPF program takes on a packet. */
    public enum Verdict {
        /** The program sent the packet directly, bypassing the kernel's stack. */
        SENT,
        PASSED,
        DROPPED
    }

    /** Converts a BPF program's return code, such as XDP_PASS, to a {@link Verdict}. */
    public Verdict verdict(int action) {
        if (action == passAction) {
            return Verdict.PASSED;
        }
        if (action == dropAction) {
            return Verdict.DROPPED;
        }
        if (this == XDP ? action == XDP_TX || action == XDP_REDIRECT : action == TC_REDIRECT) {
            return Verdict.SENT;
        }
        throw new AssertionError(this + " returned " + action);
    }

    /** Returns the hook that receives client packets. EGRESS sees no incoming packets, so it maps to INGRESS. */
    public Hook forClients() {
        return this == EGRESS ? INGRESS : this;
    }
}
