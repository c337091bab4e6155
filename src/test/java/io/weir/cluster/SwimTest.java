package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.scalecube.cluster.ClusterConfig;
import io.weir.cluster.link.Identity;
import io.weir.cluster.link.Keyring;
import io.weir.cluster.link.LinkSecurity;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import io.weir.model.Cluster.Detection;
import io.weir.model.Cluster.Gossip;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the configuration that is passed to scalecube, the SWIM membership library. */
class SwimTest {

    private static final NodeId NODE = new NodeId("lb-1");
    private static final UUID BOOT_ID = new UUID(1, 2);
    private static final PeerAddress LOCAL_ADDRESS = new PeerAddress("192.0.2.1", 7946);

    private final AllowlistCodec codec = new AllowlistCodec(_ -> {});
    private Links links;
    private ClusterConfig config;

    @BeforeEach
    void setUp() throws IOException {
        links = new Links(
                IpAddress.parse("127.0.0.1"),
                0,
                new LinkSecurity(Keyring.none(), false),
                SwimTest::identity,
                (kind, peer, frame) -> {});
        config = Swim.config(
                NODE,
                BOOT_ID,
                List.of(new PeerAddress("192.0.2.2", 7946), new PeerAddress("2001:db8::3", 7947)),
                new Gossip(Duration.ofMillis(210), 4, Duration.ofSeconds(20)),
                new Detection(Duration.ofMillis(700), Duration.ofMillis(300), 5, 6),
                new LinkTransport(LOCAL_ADDRESS, links, codec, address -> address, List::of),
                codec);
    }

    @AfterEach
    void close() {
        links.close();
    }

    private static Identity identity() {
        return new Identity(NODE, BOOT_ID, LOCAL_ADDRESS, Duration.ZERO);
    }

    @Test
    void each_setting_maps_to_the_matching_scalecube_option() {
        assertThat(config.failureDetectorConfig().pingInterval()).isEqualTo(700);
        assertThat(config.failureDetectorConfig().pingTimeout()).isEqualTo(300);
        assertThat(config.failureDetectorConfig().pingReqMembers()).isEqualTo(5);
        assertThat(config.membershipConfig().suspicionMult()).isEqualTo(6);
        assertThat(config.gossipConfig().gossipInterval()).isEqualTo(210);
        assertThat(config.gossipConfig().gossipFanout()).isEqualTo(4);
        assertThat(config.membershipConfig().seedMembers())
                .containsExactly("192.0.2.2:7946", "[2001:db8::3]:7947", LinkTransport.DUMMY_SEED);
    }

    /**
     * The member id must change at each start, because the scalecube library would drop the gossip of a restarted node
     * that reused its id.
     */
    @Test
    void scalecube_gets_the_boot_id_as_member_id_and_the_node_name_as_member_alias() {
        assertThat(config.memberId()).isEqualTo(BOOT_ID.toString());
        assertThat(config.memberAlias()).isEqualTo("lb-1");
    }

    /** The default codec of the scalecube library uses Java serialization, which is unsafe for network input. */
    @Test
    void no_codec_uses_java_serialization() {
        assertThat(config.metadataCodec()).isInstanceOf(Swim.NameCodec.class);
        assertThat(config.transportConfig().messageCodec()).isSameAs(codec);
    }
}
