package io.weir.flow;

import io.weir.model.NodeId;
import io.weir.sim.Host;
import io.weir.sim.Lane;
import io.weir.sim.Process;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Set;

/** The flow replication process of one simulated node. Its flow tables survive a restart, like pinned BPF maps. */
final class FlowNode implements Process {

    /** The size of the simulated ring buffer for flow events. It is small, so that it overflows while Weir is down. */
    private static final int RING_CAPACITY = 40;

    private static final long DIGEST_INTERVAL_NANOS = 5_000_000_000L;

    private final Host host;
    private final KernelState kernel;
    private final Set<NodeId> olderNodes;
    private final FlowExchange exchange;

    /** The kernel state of a simulated node, which survives a restart of the process. */
    static final class KernelState {
        ModelTables tables;
        private final Deque<Event> events = new ArrayDeque<>();

        private record Event(boolean open, FlowRecord flow) {}

        KernelState(ModelTables tables) {
            this.tables = tables;
            tables.onEvent((open, flow) -> {
                if (events.size() < RING_CAPACITY) {
                    events.add(new Event(open, flow));
                } else {
                    tables.lostEvents++;
                }
            });
        }
    }

    /** @param olderNodes the nodes that simulate an older version, which cannot replicate spliced (SNI-routed) flows */
    FlowNode(Host host, KernelState kernel, Set<NodeId> olderNodes) {
        this.olderNodes = olderNodes;
        this.host = host;
        this.kernel = kernel;
        this.exchange =
                new FlowExchange(host.id(), kernel.tables, kernel.tables, host.random(), DIGEST_INTERVAL_NANOS, now());
    }

    FlowExchange exchange() {
        return exchange;
    }

    private long now() {
        return host.now() * 1_000_000;
    }

    @Override
    public void tick() {
        while (!kernel.events.isEmpty()) {
            KernelState.Event event = kernel.events.remove();
            exchange.owners.onChange(event.open(), event.flow(), now(), now());
        }
        int iterations = 0;
        do {
            exchange.tick(now());
        } while (exchange.nextTickAt(now()) <= now() && ++iterations < 10);
    }

    @Override
    public void onPeerUp(NodeId peer) {
        exchange.onLinkUp(
                new TestLink(peer, !olderNodes.contains(peer), frame -> host.offer(peer, Lane.FLOWS, frame)), now());
    }

    @Override
    public void onPeerDown(NodeId peer) {
        exchange.onLinkDown(peer);
    }

    @Override
    public void onPeerLeft(NodeId peer) {
        exchange.onPeerLeft(peer, now());
    }

    @Override
    public void onPeerDead(NodeId peer, Set<NodeId> survivors) {
        exchange.onPeerDead(peer, survivors, now());
    }

    @Override
    public void onFrame(NodeId from, Lane lane, byte[] frame) {
        exchange.onFrame(from, frame, now());
        tick();
    }
}
