package io.weir.linux.bpf;

/**
 * The properties of a link in the kernel.
 *
 * @param type {@link #XDP}, {@link #TCX}, or another type that Weir does not use
 * @param id of the link while it exists
 * @param programId id of the attached program
 * @param interfaceIndex where it is attached; 0 once the interface is gone
 * @param attachType of a TCX link: 46 ingress, 47 egress
 */
public record LinkInfo(int type, int id, int programId, int interfaceIndex, int attachType) {
    public static final int XDP = 6;
    public static final int TCX = 11;
}
