// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PeerFlows.PEER;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** The base of packet tests in which a node has a peer that reports its flows. */
abstract class ReplicatingNodeTest extends PacketNamespaceTest {

    static FlowRecord peerFlow(PacketScript script) {
        return PeerFlows.flow(script.family(), CLIENT, VIP, TARGET, TCP);
    }

    static void receivePeerReport(PacketScript script, FlowRecord flow, int flags) {
        script.path().replicas().put(PEER, List.of(flow.withCloseFlags(new CloseFlags(flags))));
    }

    static void assertFlow(PacketScript script, State state, int flags) {
        assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow())
                .returns(state, Tables.Flow::state)
                .returns(flags, Tables.Flow::flags);
    }

    static List<Integer> flagsOfEvents(PacketScript script, int type) {
        List<Integer> flags = new ArrayList<>();
        try (RingBuffer ring = new RingBuffer(script.path().objects().map(MapShape.EVENTS))) {
            ring.consume(
                    event -> {
                        if (NodeAbi.Event.TYPE.getInt(event) == type) {
                            flags.add(NodeAbi.Event.FLAGS.getInt(event));
                        }
                    },
                    Integer.MAX_VALUE);
        }
        return flags;
    }

    static void runReplicating(Family family, Consumer<PacketScript> test) {
        run(family, script -> {
            try (SettingsTable settings =
                    new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
                settings.writeReplicates(true);
            }
            test.accept(script);
        });
    }
}
