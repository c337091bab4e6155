package io.weir.cluster;

import io.scalecube.cluster.ClusterConfig;
import io.scalecube.cluster.ClusterImpl;
import io.scalecube.cluster.ClusterMessageHandler;
import io.scalecube.cluster.metadata.MetadataCodec;
import io.scalecube.cluster.transport.api.Message;
import io.weir.cluster.link.PeerAddress;
import io.weir.model.Cluster.Detection;
import io.weir.model.Cluster.Gossip;
import io.weir.model.NodeId;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.UUID;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs scalecube, which implements the SWIM protocol, with the configured settings:
 *
 * <pre>
 * :ping-interval-ms    interval of the failure detector
 * :ping-timeout-ms     timeout of one ping; if it equals the interval, there are no indirect pings
 * :ping-req-count      number of nodes that are asked for an indirect ping
 * :suspicion-mult      a suspected node is declared dead after (this value * L) ping intervals, where L is
 *                      ceil(log2(nodes + 1)): 2 for 2 or 3 nodes, 3 for 4 to 7 nodes
 * :gossip-interval-ms  interval of gossip rounds; a message is repeated for 3 * L rounds
 * :gossip-fanout       number of nodes that receive a message in each round
 * </pre>
 *
 * <p>Every second, each node sends its small member list to one peer, so that joining and returning nodes are found
 * quickly. This interval is fixed: {@code :push-pull-interval-ms} applies only to the exchange of target state.
 */
final class Swim implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Swim.class);

    static final int SYNC_MILLIS = 1000;

    /** The timeout for fetching a node's metadata. It covers a round trip, a handshake and scheduling delays. */
    private static final int METADATA_MILLIS = 3000;

    private static final int LEAVE_ROUNDS = 5;

    private final ClusterImpl cluster;
    private final Duration leaveTimeout;
    private volatile boolean ready;

    /** Receives scalecube's events. The methods must not block, because their thread also answers pings. */
    interface Listener {
        void added(NodeId node, UUID boot, PeerAddress address);

        void leaves(UUID boot);

        void removed(UUID boot);

        void gossip(byte[] content);
    }

    Swim(ClusterConfig config, Gossip gossip, Listener listener) {
        // Duration.multipliedBy would initialize BigDecimal, which delays the start by about 25 ms.
        this.leaveTimeout = Duration.ofMillis(gossip.interval().toMillis() * LEAVE_ROUNDS);
        this.cluster = new ClusterImpl(config).handler(_ -> {
            ready = true;
            return new Handler(listener);
        });
    }

    static ClusterConfig config(
            NodeId node,
            UUID boot,
            Collection<PeerAddress> seeds,
            Gossip gossip,
            Detection detection,
            LinkTransport transport,
            AllowlistCodec codec) {
        String[] asked = Stream.concat(seeds.stream().map(PeerAddress::toString), Stream.of(LinkTransport.MISSING))
                .toArray(String[]::new);
        return ClusterConfig.defaultConfig()
                .memberId(boot.toString())
                .memberAlias(node.name())
                .metadata(node.name())
                .metadataCodec(new NameCodec())
                .metadataTimeout(METADATA_MILLIS)
                .transport(options -> options.transportFactory(_ -> transport).messageCodec(codec))
                .failureDetector(options -> options.pingInterval(millis(detection.pingInterval()))
                        .pingTimeout(millis(detection.pingTimeout()))
                        .pingReqMembers(detection.indirectPings()))
                .gossip(options ->
                        options.gossipInterval(gossip.interval().toMillis()).gossipFanout(gossip.fanout()))
                .membership(options -> options.seedMembers(asked)
                        .syncInterval(SYNC_MILLIS)
                        .syncTimeout(SYNC_MILLIS)
                        .suspicionMult(detection.suspicionMultiplier()));
    }

    private static int millis(Duration duration) {
        return Math.toIntExact(duration.toMillis());
    }

    /** Checks that this host's name resolves, because scalecube looks it up even if it is given an address. */
    static void requireHostName() {
        try {
            InetAddress.getLocalHost();
        } catch (UnknownHostException e) {
            throw new IllegalStateException(
                    "this host's own name" + ownName() + " has no address, which a cluster needs: add it to /etc/hosts",
                    e);
        }
    }

    /** Returns this host's name for use inside a sentence, such as ", lb-1,". Returns "" if the name is unknown. */
    private static String ownName() {
        return NodeNames.ofThisHost().map(name -> ", " + name + ",").orElse("");
    }

    /** Contacts the seed nodes, and waits up to a second for their answers. */
    void start() {
        cluster.startAwait();
    }

    void gossip(byte[] content) {
        if (!ready) {
            return; // gossip is dropped until scalecube has started
        }
        cluster.spreadGossip(Message.withData(content)
                        .qualifier(MessageAllowlist.GOSSIP)
                        .build())
                .subscribe(_ -> {}, failed -> LOG.debug("cluster: cannot send gossip", failed));
    }

    /** Tells the peers that this node is leaving the cluster, and shuts scalecube down. */
    @Override
    public void close() {
        ready = false;
        cluster.shutdown();
        try {
            cluster.onShutdown().block(leaveTimeout);
        } catch (IllegalStateException notInTime) {
            LOG.debug("cluster: the leave message may not have reached all peers", notInTime);
        }
    }

    /** Encodes the metadata that scalecube fetches from each member: the node's name. */
    static final class NameCodec implements MetadataCodec {
        @Override
        public Object deserialize(ByteBuffer buffer) {
            return StandardCharsets.US_ASCII.decode(buffer).toString();
        }

        @Override
        public ByteBuffer serialize(Object metadata) {
            return ByteBuffer.wrap(String.valueOf(metadata).getBytes(StandardCharsets.US_ASCII));
        }
    }

    private record Handler(Listener listener) implements ClusterMessageHandler {
        @Override
        public void onGossip(Message message) {
            if (message.data() instanceof byte[] content) {
                listener.gossip(content);
            }
        }

        @Override
        public void onMembershipEvent(io.scalecube.cluster.membership.MembershipEvent event) {
            io.scalecube.cluster.Member member = event.member();
            try {
                UUID boot = UUID.fromString(member.id());
                switch (event.type()) {
                    case ADDED ->
                        listener.added(
                                new NodeId(String.valueOf(member.alias())),
                                boot,
                                LinkTransport.parse(member.address()));
                    case LEAVING -> listener.leaves(boot);
                    case REMOVED -> listener.removed(boot);
                    case UPDATED -> {
                        // Ignore metadata updates: the only metadata is the node's name, which never changes.
                    }
                }
            } catch (IllegalArgumentException malformed) {
                LOG.warn("cluster: ignoring a member with an invalid name: {}", member);
            }
        }
    }
}
