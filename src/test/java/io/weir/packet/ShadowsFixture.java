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
import io.weir.dataplane.flows.ShadowTable;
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
abstract class ShadowsFixture extends SurroundedTest {

    static List<FlowRecord> many(Story story, int count) {
        List<FlowRecord> flows = new ArrayList<>();
        for (int port = 1; port <= count; port++) {
            flows.add(PeerFlows.flow(
                    story.family(), CLIENT, port, VIP, TARGET.address(story.family()), TARGET.port(), TCP));
        }
        return flows;
    }

    static FlowRecord flow(Story story, Role client, Role vip, Role target) {
        return PeerFlows.flow(story.family(), client, vip, target, TCP);
    }

    static List<FlowRecord> found(ShadowTable shadows, NodeId owner) {
        List<FlowRecord> found = new ArrayList<>();
        shadows.removeIf(owner, flow -> {
            found.add(flow);
            return false;
        });
        return found;
    }

    static long active(Story story, Role target) {
        return story.path()
                .counters()
                .targets()
                .getOrDefault(Setup.index(target, story.family()), Map.of())
                .getOrDefault(Count.ACTIVE, 0L);
    }

    static List<String> events(Story story) {
        List<String> events = new ArrayList<>();
        try (RingBuffer ring = new RingBuffer(story.path().objects().map(MapShape.EVENTS))) {
            ring.consume(
                    event -> {
                        boolean opened = NodeAbi.Event.TYPE.get(event) == NodeAbi.EVENT_OPENED;
                        boolean promoted = (NodeAbi.Event.FLAGS.getInt(event) & FlowAbi.FLOW_PROMOTED) != 0;
                        long age = NodeAbi.Event.DURATION.get(event) / Setup.HZ;
                        events.add(
                                (opened ? "opened" : "closed") + (promoted ? ", promoted" : "") + " at " + age + " s");
                    },
                    100);
        }
        return events;
    }

    static void assertNothingLeft(Story story) {
        assertThat(story.path().shadows().size()).isZero();
        assertThat(story.path().tables().count(State.SHADOWED)).isZero();
    }

    static void runWithShadows(Family family, int room, BiConsumer<Story, ShadowTable> test) {
        run(family, Hook.XDP, room, story -> test.accept(story, story.path().shadows()));
    }
}
