// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.FastPathRows.assertFast;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.flows.FlowTable;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MapIds;
import io.weir.packet.Counters.Count;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Test cases for {@code bpf/flow/reply_cache.h}, which finds the flow of a full NAT reply. */
final class ReplyCacheRows {

    private ReplyCacheRows() {}

    static List<Row> all() {
        return List.of(
                row("finds established flows without the port index", script -> {
                    List<SnatConnection> connections = connectTwice(script);
                    Modes.clearPortIndex(script.path().objects());
                    assertRepliesArrive(script, connections);
                }),
                row("finds a flow that is the older of an element's two flows", script -> {
                    List<SnatConnection> connections = connectTwice(script);
                    editUsedElements(script, element -> {
                        int id = element.getAtIndex(JAVA_INT, 0);
                        element.setAtIndex(JAVA_INT, 0, id ^ Integer.MIN_VALUE);
                        element.setAtIndex(JAVA_INT, 1, id);
                    });
                    Modes.clearPortIndex(script.path().objects());
                    assertRepliesArrive(script, connections);
                }),
                row("finds a closing flow without the port index", script -> {
                    SnatConnection connection = connectTwice(script).getFirst();
                    SourcePortRows.closeFromTarget(connection, PacketScript.CLIENT_ISN + 1);
                    Modes.clearPortIndex(script.path().objects());
                    connection.sendReply(connection.reply(ACK));
                }),
                row("does not return a closed flow whose port has a new client", script -> {
                    script.setModes(FullNatRows.FULL_NAT);
                    SnatConnection closed = SnatConnection.defaults(script).connect();
                    script.advanceTime(2);
                    closed.sendReply(closed.reply(RST));
                    script.advanceTime(1);
                    SnatConnection next = closed.withClient(OTHER_CLIENT);
                    script.fromClient(next.syn())
                            .counting(Count.SYNS)
                            .ending(TARGET)
                            .sent(next.forwarded(next.syn()));
                    assertRepliesArrive(script, List.of(next.completeHandshake()));
                }),
                row("is corrected if it points outside the flow table", script -> {
                    assertCorrected(script, connectTwice(script), Integer.MIN_VALUE);
                }),
                row("is corrected if it points to another record of the bucket", script -> {
                    assertCorrected(script, connectTwice(script), 1);
                }),
                row("is corrected if it points to another client's flow", script -> {
                    List<SnatConnection> connections = connectTwice(script);
                    List<Integer> ids = new ArrayList<>();
                    FlowTable.walkRecords(script.path().objects().map(MapShape.FLOWS), flow -> ids.add(flow.index()));
                    assertThat(ids).hasSize(2);
                    assertCorrected(script, connections, ids.get(0) ^ ids.get(1));
                }));
    }

    private static Row row(String description, Consumer<PacketScript> test) {
        return Row.of("the reply cache " + description, test).at(Hook.XDP, Hook.INGRESS);
    }

    /** Opens two connections whose replies differ only in their NAT source port. */
    private static List<SnatConnection> connectTwice(PacketScript script) {
        script.setModes(FullNatRows.FULL_NAT);
        SnatConnection first = SnatConnection.defaults(script).connect();
        script.setModes(FullNatRows.FULL_NAT.withPorts(2).withShare(1, 2));
        SnatConnection second = first.withClient(OTHER_CLIENT)
                .withSource(Modes.HOST, Modes.FIRST_PORT + 1)
                .connect();
        first.exchangeData(); // the configuration change has invalidated the flow's next hop
        return List.of(first, second);
    }

    /** Flips these bits in all cached flow ids. Replies must reach the right clients, and must repair the cache. */
    private static void assertCorrected(PacketScript script, List<SnatConnection> connections, int flippedBits) {
        editUsedElements(script, element -> {
            element.setAtIndex(JAVA_INT, 0, element.getAtIndex(JAVA_INT, 0) ^ flippedBits);
            element.setAtIndex(JAVA_INT, 1, 0); // the older id is left over from another test
        });
        assertRepliesArrive(script, connections);
        Modes.clearPortIndex(script.path().objects());
        assertRepliesArrive(script, connections);
    }

    private static void editUsedElements(PacketScript script, Consumer<MemorySegment> edit) {
        int mapId = script.path().objects().map(MapShape.REPLY_CACHE).get(0).get(JAVA_INT, 0);
        try (BpfMap cache = MapIds.open(mapId)) {
            cache.forEach((key, element) -> {
                if (element.get(JAVA_LONG, 0) != 0) {
                    edit.accept(element);
                    cache.update(key, element);
                }
            });
        }
    }

    private static void assertRepliesArrive(PacketScript script, List<SnatConnection> connections) {
        Runnable replies = () -> connections.forEach(connection -> connection.sendReply(connection.reply(ACK)));
        if (script.hook() == Hook.XDP) {
            assertFast(script, replies);
        } else {
            replies.run();
        }
    }
}
