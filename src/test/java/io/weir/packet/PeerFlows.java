package io.weir.packet;

import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import java.time.Duration;
import java.util.Optional;

/** Creates flow records for tests, in the form in which a peer node would replicate them. */
public final class PeerFlows {

    public static final NodeId PEER = new NodeId("peer");
    public static final NodeId OTHER_PEER = new NodeId("other-peer");
    static final Duration AGE = Duration.ofSeconds(100);

    private PeerFlows() {}

    static FlowRecord flow(Family family, Role client, Role vip, Role target, int protocol) {
        return flow(family, client, client.port(), vip, target.address(family), target.port(), protocol);
    }

    public static FlowRecord flow(
            Family family, Role client, int clientPort, Role vip, IpAddress target, int targetPort, int protocol) {
        return new FlowRecord(
                Protocol.ofNumber(protocol),
                new Flow.Peer(client.address(family), clientPort),
                new Flow.Peer(vip.address(family), vip.port()),
                new Endpoint(target, Optional.empty(), targetPort),
                vip == Role.OTHER_VIP ? Setup.OTHER_PROXY_NAME : Setup.PROXY_NAME,
                AGE,
                Duration.ZERO);
    }

    /** The lookup key (addresses, ports and protocol) of the packets that the client sends. */
    public static Tables.Key key(FlowRecord flow) {
        return new Tables.Key(
                flow.client().address(),
                flow.client().port(),
                flow.vip().address(),
                flow.vip().port(),
                flow.protocol().number());
    }

    /** The ID of the flow's proxy. */
    public static int proxyId(FlowRecord flow) {
        return flow.proxy().equals(Setup.OTHER_PROXY_NAME) ? Setup.OTHER_PROXY : Setup.PROXY;
    }

    /** Returns a copy of the flow, with the time since its last packet set to {@code idle}. */
    public static FlowRecord withIdle(FlowRecord flow, Duration idle) {
        return new FlowRecord(
                flow.protocol(),
                flow.client(),
                flow.vip(),
                flow.target(),
                flow.proxy(),
                flow.ageMillis(),
                idle.toMillis(),
                flow.splice(),
                Optional.empty(),
                Optional.empty(),
                CloseFlags.NONE);
    }

    /** Returns a copy of the flow, with the time since its establishment set to {@code age}. */
    public static FlowRecord withAge(FlowRecord flow, Duration age) {
        return new FlowRecord(
                flow.protocol(),
                flow.client(),
                flow.vip(),
                flow.target(),
                flow.proxy(),
                age.toMillis(),
                flow.idleMillis(),
                flow.splice(),
                flow.source(),
                flow.directReturn(),
                flow.closeFlags());
    }
}
