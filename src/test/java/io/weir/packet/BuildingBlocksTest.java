package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.TestRun;
import io.weir.model.IpAddress.Family;
import io.weir.testing.Clang;
import io.weir.testing.KernelTest;
import java.util.Arrays;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests individual BPF functions in situations that no sequence of packets can produce. */
@KernelTest
class BuildingBlocksTest {

    private static final String PROGRAMS = """
            #define HOOK_XDP
            #include "hook/xdp.h"

            /* Swaps the two ends of a packet, and adds 1 to its new source port. */
            SEC("xdp") int swap_ends(struct xdp_md *context) {
                struct packet packet = {};
                struct rewrite rewrite = {};
                const struct flow_key *key = &packet.key;

                if (!parse_plain(context, &packet))
                    return XDP_DROP;
                end_rewrite_set(&rewrite.source, 4, key->source, key->source_port, key->destination,
                                bpf_htons(bpf_ntohs(key->destination_port) + 1));
                end_rewrite_set(&rewrite.destination, 4, key->destination, key->destination_port, key->source, key->source_port);
                return rewrite_packet(context, &packet, &rewrite, NULL, 0) ? XDP_TX : XDP_DROP;
            }

            /* A lookup has matched client 1. Then the record belongs to the client in the frame's first byte, and gets the event in its second. */
            SEC("xdp") int change_late(struct xdp_md *context) {
                const __u8 *asked = packet_at(context, 0, 2);
                struct flow *flow = flow_at(0);
                __u64 before;

                if (!asked || !flow)
                    return XDP_ABORTED;
                before = word_with(asked[0], FLOW_ESTABLISHED, 0);
                *(__u64 *)flow = before;
                flow_change(0, word_with(1, FLOW_ESTABLISHED, 0), asked[1] == 0 ? ON_END : asked[1] == 1 ? ON_CLOSE : ON_FLAGS,
                            FLOW_FIN_CLIENT);
                return flow_word(flow) == before ? XDP_PASS : XDP_TX;
            }

            char weir_license[] SEC("license") = "GPL";
            """;

    private static final int UNCHANGED = 2;
    private static final int CHANGED = 3;

    private static BpfProgram swapEnds;
    private static BpfProgram changeLate;

    @BeforeAll
    static void load() {
        try (BpfObject object = BpfObject.open("blocks", Clang.compileBpf(PROGRAMS, "-fno-jump-tables"))) {
            object.load();
            swapEnds = object.program("swap_ends").loaded();
            changeLate = object.program("change_late").loaded();
        }
    }

    @AfterAll
    static void close() {
        swapEnds.close();
        changeLate.close();
    }

    @Test
    void a_rewrite_changes_source_and_destination_and_keeps_the_checksums_valid() {
        Role from = Role.CLIENT;
        Role to = Role.VIP;
        byte[] data = new byte[21];
        Arrays.fill(data, (byte) 7);
        for (Family family : Family.values()) {
            for (Transport transport : new Transport[] {
                new Transport.Tcp(from.port(), to.port(), Transport.ACK, 1, 2, new byte[0], data),
                new Transport.Udp(from.port(), to.port(), true, data)
            }) {
                Packet packet = Packet.between(family, from, to, transport);
                Packet swapped =
                        packet.withSource(to.address(family), to.port() + 1).withDestination(from);
                assertThat(TestRun.packet(packet.frame()).run(swapEnds).packet())
                        .isEqualTo(swapped.frame());
            }
        }
    }

    @Test
    void a_late_flow_update_is_ignored_if_another_flow_has_reused_the_table_slot() {
        for (int event = 0; event < 3; event++) {
            assertThat(runLateUpdate(1, event)).isEqualTo(CHANGED);
            assertThat(runLateUpdate(2, event)).isEqualTo(UNCHANGED);
        }
    }

    private static int runLateUpdate(int client, int event) {
        byte[] frame = new byte[64];
        frame[0] = (byte) client;
        frame[1] = (byte) event;
        return TestRun.packet(frame).run(changeLate).action();
    }
}
