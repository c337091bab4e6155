// SPDX-License-Identifier: Apache-2.0
package io.weir.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Decapsulates IPIP packets and GUE packets (UDP port 6080). Used on kernels that lack the tunnel modules. */
public final class TunnelDecapsulator {

    private static final String DECAP_SOURCE = """
            #include <linux/bpf.h>
            #include <bpf/bpf_helpers.h>
            SEC("tc") int unwrap(struct __sk_buff *packet)
            {
                unsigned char head[64] = {};

                /* A packet with the last bytes of a fragmented datagram can be shorter than "head". */
                if ((bpf_skb_load_bytes(packet, 0, head, sizeof(head)) && bpf_skb_load_bytes(packet, 0, head, 48))
                    || (head[12] != 0x86 && head[13] != 0))
                    return 0;
                int v6 = head[12] == 0x86, protocol = v6 ? head[20] : head[23], length = v6 ? 40 : 20;
                /* A later fragment has no UDP header, and its payload may look like one. */
                if (!v6 && ((head[20] & 0x1f) || head[21]))
                    return 0;
                if (protocol == 17 && (v6 ? head[56] << 8 | head[57] : head[36] << 8 | head[37]) == 6080)
                    length += 8;
                else if (protocol != 4 && protocol != 41)
                    return 0;
                int has_v6 = head[14 + length] >> 4 == 6;
                unsigned char type[2] = { has_v6 ? 0x86 : 0x08, has_v6 ? 0xdd : 0 };
                /* 128 and 256 name the inner family: BPF_F_ADJ_ROOM_DECAP_L3_IPV4 and IPV6. */
                bpf_skb_adjust_room(packet, -length, BPF_ADJ_ROOM_MAC, BPF_F_ADJ_ROOM_FIXED_GSO | (has_v6 == v6 ? 0 : 128 << has_v6));
                bpf_skb_store_bytes(packet, 12, type, 2, 0);
                return 0;
            }
            """;

    private TunnelDecapsulator() {}

    /**
     * Returns the shell command that makes an interface decapsulate the packets that it receives.
     *
     * @param program the file for the compiled BPF program, which is created if it does not exist
     */
    public static String command(String device, Path program) {
        try {
            if (!Files.exists(program)) {
                Files.write(program, Clang.compileBpf(DECAP_SOURCE));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return "tc qdisc add dev %s clsact; tc filter add dev %1$s ingress bpf da obj %s sec tc"
                .formatted(device, program);
    }
}
