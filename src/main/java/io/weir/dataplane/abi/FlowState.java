package io.weir.dataplane.abi;

/** Mirrors {@code enum flow_state} in {@code bpf/abi/flow.h}, in the same order. */
public enum FlowState {
    NONE,
    SYN_SENT,
    SYN_RECEIVED,
    PICKED_UP,
    UDP_NEW,
    ESTABLISHED,
    CLOSING,
    REPLACED,
    UDP_ANSWERED,
    PICKED_UP_FIN,
    SHADOWED,
    SILENT,
    GUEST,
    GUEST_CLOSING,
    PER_DATAGRAM;

    private static final FlowState[] ALL = values();

    public static FlowState of(int number) {
        return number < ALL.length ? ALL[number] : NONE;
    }

    /** Whether a flow in this state is fully set up, has not ended, and is not a replica of a peer's flow. */
    public boolean isConfirmed() {
        return this == ESTABLISHED || this == CLOSING || this == SILENT;
    }

    /** Whether the flow counts as half-open, and so may be evicted. */
    public boolean isHalfOpen() {
        return switch (this) {
            // GUEST flows completed their handshake while the table was full, so they remain evictable.
            case SYN_SENT, SYN_RECEIVED, PICKED_UP, PICKED_UP_FIN, GUEST, GUEST_CLOSING -> true;
            case UDP_NEW, UDP_ANSWERED, PER_DATAGRAM -> true;
            case NONE, ESTABLISHED, CLOSING, REPLACED, SHADOWED, SILENT -> false;
        };
    }
}
