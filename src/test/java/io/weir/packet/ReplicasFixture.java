// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.flow.FlowRecord;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.IpAddress.Family;
import io.weir.model.NodeId;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/** Base class for replication tests. Builds replicated flows, and reads the tables, counters and events. */
abstract class ReplicasFixture extends PacketNamespaceTest {

    static List<FlowRecord> manyFlows(PacketScript script, int count) {
        List<FlowRecord> flows = new ArrayList<>();
        for (int port = 1; port <= count; port++) {
            flows.add(PeerFlows.flow(
                    script.family(), CLIENT, port, VIP, TARGET.address(script.family()), TARGET.port(), TCP));
        }
        return flows;
    }

    static FlowRecord flow(PacketScript script, Role client, Role vip, Role target) {
        return PeerFlows.flow(script.family(), client, vip, target, TCP);
    }

    static List<FlowRecord> replicasOf(KernelReplicaTable replicas, NodeId owner) {
        List<FlowRecord> found = new ArrayList<>();
        replicas.removeIf(owner, flow -> {
            found.add(flow);
            return false;
        });
        return found;
    }

    static long activeFlows(PacketScript script, Role target) {
        return script.path()
                .counters()
                .targets()
                .getOrDefault(Setup.index(target, script.family()), Map.of())
                .getOrDefault(Count.ACTIVE, 0L);
    }

    static List<String> events(PacketScript script) {
        List<String> events = new ArrayList<>();
        try (RingBuffer ring = new RingBuffer(script.path().objects().map(MapShape.EVENTS))) {
            ring.consume(
                    event -> {
                        boolean opened = NodeAbi.Event.TYPE.get(event) == NodeAbi.EVENT_OPENED;
                        boolean promoted = (NodeAbi.Event.FLAGS.getInt(event) & FlowAbi.FLOW_PROMOTED) != 0;
                        long ageSeconds = NodeAbi.Event.DURATION.get(event) / Setup.HZ;
                        events.add((opened ? "opened" : "closed") + (promoted ? ", promoted" : "") + " at " + ageSeconds
                                + " s");
                    },
                    100);
        }
        return events;
    }

    static void assertNoReplicas(PacketScript script) {
        assertThat(script.path().replicas().size()).isZero();
        assertThat(script.path().tables().count(State.SHADOWED)).isZero();
    }

    static void runWithReplicas(Family family, int capacity, BiConsumer<PacketScript, KernelReplicaTable> test) {
        run(
                family,
                Hook.XDP,
                capacity,
                script -> test.accept(script, script.path().replicas()));
    }
}
