package io.weir.packet.model;

import io.weir.flow.FlowRecord;
import io.weir.model.NodeId;
import io.weir.packet.PeerFlows;
import io.weir.packet.Setup;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.State;

/** Models how the data path stores and takes over the flows that peers replicate to this node. */
final class Peers {

    private final Memory memory;

    Peers(Memory memory) {
        this.memory = memory;
    }

    /**
     * Whether a reply from the target would match both this flow and a stored replica of another flow. That happens if
     * the two flows have different VIPs, but the same client address, client port and target.
     */
    boolean isAmbiguous(FlowRecord flow) {
        Flow told = flow(flow);
        Flow standing = memory.table.ofTarget(told.answer(), Flow.SHADOWED, memory.now);
        return standing != null && !standing.key.equals(told.key);
    }

    private Flow flow(FlowRecord told) {
        Flow flow = new Flow(
                PeerFlows.key(told),
                PeerFlows.proxy(told),
                told.target().address(),
                told.target().port(),
                State.SHADOWED);
        flow.created = memory.now - age(told);
        flow.seen = memory.now;
        return flow;
    }

    private static long age(FlowRecord told) {
        return told.age().toSeconds() * Setup.HZ;
    }

    /**
     * Adds a replica of a peer's flow. If this node already picked up the same connection mid-stream (state PICKED_UP),
     * it takes over the flow at once.
     */
    void put(NodeId owner, FlowRecord told, Choice choice, Setup setup) {
        if (putShadow(owner, told, setup)
                && memory.table.ofClient(PeerFlows.key(told), Flow.PICKED_UP, memory.now) != null) {
            claim(owner, told, choice, setup);
        }
    }

    /**
     * Stores a replica of a peer's flow, and returns whether it was stored.
     *
     * <p>If this node has its own flow with the same key, only one of the two can stay. Flows with different targets
     * are different connections, so the newer flow stays. Flows with the same target are one connection, which belongs
     * to the node that saw its latest packet. However, this node never gives up that connection within two seconds of
     * seeing a packet.
     */
    boolean putShadow(NodeId owner, FlowRecord told, Setup setup) {
        Flow flow = flow(told);
        flow.owner = owner;
        Flow standing = memory.table.ofClient(flow.key, Flow.SHADOWED, memory.now);
        if (standing != null) {
            boolean same = standing.answer().equals(flow.answer());
            if (!same && !standing.owner.equals(owner) && memory.now - standing.created < age(told)) {
                return false; // keep the stored flow, which is the newer connection from this client port
            }
            if (same) {
                standing.owner = owner;
                standing.created = flow.created;
                standing.proxy = flow.proxy;
                return true;
            }
            memory.forget(standing);
        } else if (!memory.takesShadow(setup)) {
            return false;
        }
        Flow own = memory.table.ofClient(flow.key, Flow.CONFIRMED, memory.now);
        boolean isOwn = own != null && own.state == State.ESTABLISHED;
        if (isOwn && !isGivenUp(own, flow, told)) {
            return false;
        }
        if (isOwn) {
            memory.end(own);
        }
        memory.put(flow);
        return true;
    }

    private boolean isGivenUp(Flow own, Flow flow, FlowRecord told) {
        if (!own.answer().equals(flow.answer())) {
            return memory.now - own.created >= age(told);
        }
        long idle = memory.now - own.seen;
        return idle >= told.idle().toSeconds() * Setup.HZ && idle >= 2L * Setup.HZ;
    }

    private Flow of(NodeId owner, Key key) {
        Flow flow = memory.table.ofClient(key, Flow.SHADOWED, memory.now);
        return flow != null && flow.owner.equals(owner) ? flow : null;
    }

    void remove(NodeId owner, FlowRecord told) {
        memory.forget(of(owner, PeerFlows.key(told)));
    }

    void handOver(NodeId from, NodeId to, FlowRecord told) {
        Flow flow = of(from, PeerFlows.key(told));
        if (flow != null && flow.answer().equals(flow(told).answer())) {
            flow.owner = to;
        }
    }

    /** Makes this node the owner of a replicated flow, and restarts the flow's idle time. */
    void claim(NodeId owner, FlowRecord told, Choice choice, Setup setup) {
        Flow flow = of(owner, PeerFlows.key(told));
        if (flow == null || !resolve(flow, choice)) {
            return;
        }
        switch (memory.confirm(flow, new Flow.Standing(State.ESTABLISHED, 0), setup)) {
            case TAKEN, ALREADY -> memory.forget(flow);
            default -> {}
        }
    }

    /** Looks up a flow's target and stores its index in the flow. Returns false if this node has no such target. */
    static boolean resolve(Flow flow, Choice choice) {
        return choice.target(flow.address, flow.port)
                .map(index -> {
                    flow.target = index;
                    return true;
                })
                .orElse(false);
    }
}
