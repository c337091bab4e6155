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
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.UUID;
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

    /** The timeout for fetching a member's metadata. Covers a round trip, a handshake and scheduling delays. */
    private static final int METADATA_TIMEOUT_MILLIS = 3000;

    private static final int LEAVE_ROUNDS = 5;

    private final ClusterImpl cluster;
    private final Duration leaveTimeout;
    private volatile boolean ready;

    Swim(ClusterConfig config, Gossip gossip, ClusterMessageHandler handler) {
        // Duration.multipliedBy would initialize BigDecimal, which delays the start by about 25 ms.
        this.leaveTimeout = Duration.ofMillis(gossip.interval().toMillis() * LEAVE_ROUNDS);
        this.cluster = new ClusterImpl(config).handler(_ -> {
            ready = true;
            return handler;
        });
    }

    static ClusterConfig config(
            NodeId node,
            UUID bootId,
            Collection<PeerAddress> seeds,
            Gossip gossip,
            Detection detection,
            LinkTransport transport,
            AllowlistCodec codec) {
        List<String> seedAddresses = new ArrayList<>();
        seeds.forEach(seed -> seedAddresses.add(seed.toString()));
        seedAddresses.add(LinkTransport.DUMMY_SEED);
        return ClusterConfig.defaultConfig()
                .memberId(bootId.toString())
                .memberAlias(node.name())
                .metadata(node.name())
                .metadataCodec(new NameCodec())
                .metadataTimeout(METADATA_TIMEOUT_MILLIS)
                .transport(options -> options.transportFactory(_ -> transport).messageCodec(codec))
                .failureDetector(options -> options.pingInterval(millis(detection.pingInterval()))
                        .pingTimeout(millis(detection.pingTimeout()))
                        .pingReqMembers(detection.indirectPings()))
                .gossip(options ->
                        options.gossipInterval(gossip.interval().toMillis()).gossipFanout(gossip.fanout()))
                .membership(options -> options.seedMembers(seedAddresses)
                        .syncInterval(SYNC_MILLIS)
                        .syncTimeout(SYNC_MILLIS)
                        .suspicionMult(detection.suspicionMultiplier()));
    }

    private static int millis(Duration duration) {
        return Math.toIntExact(duration.toMillis());
    }

    /** Checks that this host's name resolves. The scalecube library needs that even when given an IP address. */
    static void requireHostName() {
        try {
            InetAddress.getLocalHost();
        } catch (UnknownHostException e) {
            String name = NodeNames.ofThisHost().map(host -> ", " + host + ",").orElse("");
            throw new IllegalStateException(
                    "this host's own name" + name + " has no address, which a cluster needs: add it to /etc/hosts", e);
        }
    }

    /** Contacts the seed nodes, and waits up to a second for their answers. */
    void start() {
        cluster.startAwait();
    }

    void gossip(byte[] content) {
        if (!ready) {
            return; // gossip is dropped until scalecube has started
        }
        Message message =
                Message.withData(content).qualifier(MessageAllowlist.GOSSIP).build();
        cluster.spreadGossip(message).subscribe(_ -> {}, e -> LOG.debug("cluster: cannot send gossip", e));
    }

    /** Tells the peers that this node is leaving the cluster, and shuts scalecube down. */
    @Override
    public void close() {
        ready = false;
        cluster.shutdown();
        try {
            cluster.onShutdown().block(leaveTimeout);
        } catch (IllegalStateException timeout) {
            LOG.debug("cluster: the leave message may not have reached all peers", timeout);
        }
    }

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
}
