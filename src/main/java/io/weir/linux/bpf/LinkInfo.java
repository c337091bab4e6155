package io.weir.linux.bpf;

/**
 * The properties of a BPF link in the kernel.
 *
 * @param type {@link #XDP}, {@link #TCX}, or another type that Weir does not use
 * @param interfaceIndex the index of the interface; 0 after the interface was deleted
 * @param attachType for a TCX link, 46 (ingress) or 47 (egress)
 */
public record LinkInfo(int type, int id, int programId, int interfaceIndex, int attachType) {
    public static final int XDP = 6;
    public static final int TCX = 11;
}
