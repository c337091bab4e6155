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
    private static final int SEEN = 4;

    private LateReplicaRows() {}

    static List<Row> all() {
        return Stream.of(
                        delays(),
                        withAndWithoutPeer("full NAT", FullNatRows::fullNat),
                        withAndWithoutPeer("SNI routes", Story::routeByName),
                        withAndWithoutPeer("a PROXY header in NAT", story -> story.forwardBy(Modes.of(Flag.PROXY_V2))),
                        withAndWithoutPeer(
                                "a PROXY header in full NAT",
                                story -> story.forwardBy(Modes.of(Flag.FULL_NAT, Flag.PROXY_V1))))
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> delays() {
        return List.of(
                Row.of("a full NAT connection continues if its replica arrives after its first packets", story -> {
                            Translated connection = FullNatRows.fullNat(story);
                            joinCluster(story, 2);
                            Packet data = connection.request(ACK);
                            story.client(data).dropped(FLOW_PENDING);
                            ageMarks(story, 0.6);
                            story.client(data).dropped(FLOW_PENDING);
                            story.path().shadows().put(PeerFlows.PEER, List.of(connection.asPeerHasIt()));
                            story.client(data).promoting(TARGET).sent(connection.forwarded(data));
                            connection.exchanges();
                        })
                        .counting(FLOW_PENDING, PROMOTED),
                Row.of("an unknown connection is reset a second after its first packet, not after its last", story -> {
                            Packet data = FullNatRows.fullNat(story).request(ACK);
                            joinCluster(story, 2);
                            story.client(data).dropped(FLOW_PENDING);
                            ageMarks(story, 0.6);
                            story.client(data).dropped(FLOW_PENDING);
                            ageMarks(story, 0.6);
                            story.client(data).answered(CONNECTION_UNKNOWN, Translated.reset(data));
                        })
                        .counting(FLOW_PENDING, CONNECTION_UNKNOWN),
                Row.of("an unknown connection is reset at once if other connections use all marks", story -> {
                            Packet data = FullNatRows.fullNat(story).request(ACK);
                            joinCluster(story, 0);
                            story.client(data).answered(CONNECTION_UNKNOWN, Translated.reset(data));
                        })
                        .counting(CONNECTION_UNKNOWN));
    }

    /**
     * Returns two test cases in which a node gets a mid-stream packet of an unknown connection. A standalone node
     * answers with an RST. A node with a peer drops the packet silently, because the connection's replica may still be
     * on its way from the peer.
     *
     * @param configure sets up a listener that accepts a connection only if it has seen the SYN
     */
    private static List<Row> withAndWithoutPeer(String listener, Consumer<Story> configure) {
        return List.of(
                Row.of(
                                "with " + listener
                                        + ", a node that never had a peer resets an unknown connection at once",
                                story -> {
                                    Packet data = story.tcp(Role.CLIENT, Role.VIP, ACK);
                                    configure.accept(story);
                                    enableReplication(story, 2);
                                    withoutPeers(
                                            story,
                                            () -> story.client(data)
                                                    .answered(CONNECTION_UNKNOWN, Translated.reset(data)));
                                })
                        .counting(CONNECTION_UNKNOWN),
                Row.of(
                                "with " + listener
                                        + ", a node with a peer waits for the replica of an unknown connection",
                                story -> {
                                    Packet data = story.tcp(Role.CLIENT, Role.VIP, ACK);
                                    configure.accept(story);
                                    joinCluster(story, 2);
                                    story.client(data).dropped(FLOW_PENDING);
                                    ageMarks(story, 1);
                                    story.client(data).answered(CONNECTION_UNKNOWN, Translated.reset(data));
                                })
                        .counting(FLOW_PENDING, CONNECTION_UNKNOWN));
    }

    /** Enables replication and registers a peer, as if that peer had just started to send its flows. */
    private static void joinCluster(Story story, int ageSeconds) {
        enableReplication(story, ageSeconds);
        story.path().shadows().noteTable(PeerFlows.PEER, 1);
    }

    /**
     * Runs a task as if this node had no peer. An earlier test case may have registered one, because all cases share
     * one data path.
     */
    private static void withoutPeers(Story story, Runnable work) {
        BpfMap peers = story.path().objects().map(MapShape.SHADOW_OWNERS);
        MemorySegment first = peers.get(1);
        peers.put(1, FlowCommandAbi.ShadowOwner.LAYOUT.allocate());
        try {
            work.run();
        } finally {
            peers.put(1, first);
        }
    }

    /**
     * Enables replication, and fills the map "failure_marks" with dummy entries. The data path needs an entry in this
     * map for each connection that waits for a peer's replica.
     *
     * @param ageSeconds the age of the dummy entries, which expire after 1 s. At age 0, the map is full. At age 2,
     *     it is effectively empty
     */
    private static void enableReplication(Story story, int ageSeconds) {
        try (SettingsTable settings = new SettingsTable(story.path().objects().map(MapShape.SETTINGS))) {
            settings.writeReplicates(true);
        }
        BpfMap marks = story.path().objects().map(MapShape.FAILURE_MARKS);
        int seen = (int) story.path().tables().now() - ageSeconds * Setup.HZ;
        for (int index = 0; index < marks.info().maxEntries(); index++) {
            marks.put(index, MemorySegment.ofArray(new int[] {0, seen}));
        }
    }

    private static void ageMarks(Story story, double seconds) {
        BpfMap marks = story.path().objects().map(MapShape.FAILURE_MARKS);
        for (int index = 0; index < marks.info().maxEntries(); index++) {
            MemorySegment mark = marks.get(index);
            mark.set(JAVA_INT, SEEN, mark.get(JAVA_INT, SEEN) - (int) (seconds * Setup.HZ));
            marks.put(index, mark);
        }
    }
}
