// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.TestRun;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import org.junit.jupiter.api.Test;

/** The egress program does its work through a tail call to the ingress program. */
@KernelTest
class EgressTailCallTest extends PacketNamespaceTest {

    private static final int TC_ACT_UNSPEC = -1;

    @Test
    void a_failed_tail_call_passes_the_packet_and_does_not_affect_the_next_incoming_packet() {
        run(Family.V4, Hook.INGRESS, Row.DEFAULT_CAPACITY, script -> {
            script.handshake();
            BpfObjects objects = script.path().objects();
            byte[] reply = script.tcp(TARGET, CLIENT, ACK).frame();
            objects.map(MapShape.TC_PROGRAM).remove(0);
            try {
                TestRun.Result result = script.path().runProgram(Hook.EGRESS, Side.SERVERS, reply, 0);

                assertThat(result.action()).isEqualTo(TC_ACT_UNSPEC);
                assertThat(result.packet()).isEqualTo(reply);
                assertThat(objects.map(MapShape.EGRESS_FLAG).get(0).toArray(JAVA_BYTE))
                        .as("the flags of all CPUs")
                        .containsOnly(0);
                script.sendRequest(script.tcp(CLIENT, VIP, ACK));
            } finally {
                objects.prepareEgress();
            }
        });
    }
}
