// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Transport.ACK;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.FLOW_PENDING;
import static io.weir.stats.Reason.PROMOTED;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Test cases in which a connection's packets reach this node before a peer has replicated the connection. */
final class LateReplicaRows {

    /** The offset of the field "seen" in struct failure_mark. */
    private static final int SEEN_OFFSET = 4;

    private LateReplicaRows() {}

    static List<Row> all() {
        return Stream.of(
                        delays(),
                        withAndWithoutPeer("full NAT", FullNatRows::fullNat),
                        withAndWithoutPeer("SNI routes", PacketScript::enableSni),
                        withAndWithoutPeer("a PROXY header in NAT", script -> script.setModes(Modes.of(Flag.PROXY_V2))),
                        withAndWithoutPeer(
                                "a PROXY header in full NAT",
                                script -> script.setModes(Modes.of(Flag.FULL_NAT, Flag.PROXY_V1))))
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> delays() {
        return List.of(
                Row.of("a full NAT connection continues if its replica arrives after its first packets", script -> {
                            SnatConnection connection = FullNatRows.fullNat(script);
                            joinCluster(script, 2);
                            Packet data = connection.request(ACK);
                            script.fromClient(data).dropped(FLOW_PENDING);
                            ageMarks(script, 0.6);
                            script.fromClient(data).dropped(FLOW_PENDING);
                            script.path().replicas().put(PeerFlows.PEER, List.of(connection.toReplica()));
                            script.fromClient(data).promoting(TARGET).sent(connection.forwarded(data));
                            connection.exchangeData();
                        })
                        .counting(FLOW_PENDING, PROMOTED),
                Row.of("an unknown connection is reset a second after its first packet, not after its last", script -> {
                            Packet data = FullNatRows.fullNat(script).request(ACK);
                            joinCluster(script, 2);
                            script.fromClient(data).dropped(FLOW_PENDING);
                            ageMarks(script, 0.6);
                            script.fromClient(data).dropped(FLOW_PENDING);
                            ageMarks(script, 0.6);
                            script.fromClientResized(data).replied(CONNECTION_UNKNOWN, SnatConnection.reset(data));
                        })
                        .counting(FLOW_PENDING, CONNECTION_UNKNOWN),
                Row.of("an unknown connection is reset at once if other connections use all marks", script -> {
                            Packet data = FullNatRows.fullNat(script).request(ACK);
                            joinCluster(script, 0);
                            script.fromClientResized(data).replied(CONNECTION_UNKNOWN, SnatConnection.reset(data));
                        })
                        .counting(CONNECTION_UNKNOWN));
    }

    /**
     * Test cases for a packet of an unknown connection. A standalone node sends an RST. A cluster node only drops the
     * packet, because a peer may be about to replicate the connection.
     *
     * @param configure sets up the listener
     */
    private static List<Row> withAndWithoutPeer(String listener, Consumer<PacketScript> configure) {
        return List.of(
                Row.of(
                                "with " + listener
                                        + ", a node that never had a peer resets an unknown connection at once",
                                script -> {
                                    Packet data = script.tcp(Role.CLIENT, Role.VIP, ACK);
                                    configure.accept(script);
                                    enableReplication(script, 2);
                                    withoutPeers(
                                            script,
                                            () -> script.fromClientResized(data)
                                                    .replied(CONNECTION_UNKNOWN, SnatConnection.reset(data)));
                                })
                        .counting(CONNECTION_UNKNOWN),
                Row.of(
                                "with " + listener
                                        + ", a node with a peer waits for the replica of an unknown connection",
                                script -> {
                                    Packet data = script.tcp(Role.CLIENT, Role.VIP, ACK);
                                    configure.accept(script);
                                    joinCluster(script, 2);
                                    script.fromClient(data).dropped(FLOW_PENDING);
                                    ageMarks(script, 1);
                                    script.fromClientResized(data)
                                            .replied(CONNECTION_UNKNOWN, SnatConnection.reset(data));
                                })
                        .counting(FLOW_PENDING, CONNECTION_UNKNOWN));
    }

    /** Enables replication and registers a peer, as if that peer had just started to send its flows. */
    private static void joinCluster(PacketScript script, int ageSeconds) {
        enableReplication(script, ageSeconds);
        script.path().replicas().setTableId(PeerFlows.PEER, 1);
    }

    /**
     * Runs a task as if this node had no peer. An earlier test case may have registered one, because all cases share
     * one data path.
     */
    private static void withoutPeers(PacketScript script, Runnable task) {
        BpfMap peers = script.path().objects().map(MapShape.SHADOW_OWNERS);
        MemorySegment savedPeer = peers.get(1);
        peers.put(1, FlowCommandAbi.ShadowOwner.LAYOUT.allocate());
        try {
            task.run();
        } finally {
            peers.put(1, savedPeer);
        }
    }

    /**
     * Enables replication. When a packet of an unknown connection arrives, the data path then waits for a peer to
     * replicate that connection. The map "failure_marks" tracks the waiting connections.
     *
     * @param ageSeconds the age of the dummy entries that fill this map. With 0 the map is full, and with 2 it has room
     */
    private static void enableReplication(PacketScript script, int ageSeconds) {
        try (SettingsTable settings = new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
            settings.writeReplicates(true);
        }
        BpfMap marks = script.path().objects().map(MapShape.FAILURE_MARKS);
        // The data path treats an entry of this map as free once the entry is more than 1 s old.
        int seenJiffies = (int) script.path().tables().now() - ageSeconds * Setup.HZ;
        for (int index = 0; index < marks.info().maxEntries(); index++) {
            marks.put(index, MemorySegment.ofArray(new int[] {0, seenJiffies}));
        }
    }

    private static void ageMarks(PacketScript script, double seconds) {
        BpfMap marks = script.path().objects().map(MapShape.FAILURE_MARKS);
        for (int index = 0; index < marks.info().maxEntries(); index++) {
            MemorySegment mark = marks.get(index);
            mark.set(JAVA_INT, SEEN_OFFSET, mark.get(JAVA_INT, SEEN_OFFSET) - (int) (seconds * Setup.HZ));
            marks.put(index, mark);
        }
    }
}
