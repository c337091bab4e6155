package io.weir.packet;

import io.weir.dataplane.abi.Abi;
import java.util.HexFormat;

/** A MAC address, stored in the low 48 bits of a long. */
public record Mac(long bits) {

    public static final Mac NONE = new Mac(0);

    /** The MAC address of a load balancer interface that has no BPF program attached. */
    static final Mac UNATTACHED = new Mac(0x0200_0000_7f01L);

    public byte[] bytes() {
        byte[] bytes = new byte[6];
        for (int i = 0; i < 6; i++) {
            bytes[i] = (byte) (bits >>> 8 * (5 - i));
        }
        return bytes;
    }

    /** Returns the BPF map key for this MAC address on an interface, as {@code bpf/abi/abi.h} defines it. */
    long localMacKey(int interfaceIndex) {
        return Abi.localMacKey(interfaceIndex, Long.reverseBytes(bits) >>> 16);
    }

    @Override
    public String toString() {
        return HexFormat.ofDelimiter(":").formatHex(bytes());
    }
}
