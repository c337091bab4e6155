// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.flow.ModelTables.FlowRoute;
import io.weir.flow.ModelTables.Key;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the replication of flows that are translated between IPv4 and IPv6. They need frames of version 7. */
class CrossFamilyFlowsTest {

    private static final Duration SETTLE_TIME = Duration.ofMillis(300);

    // Hex fragments from which the expected replication frames are built. ChangesWriter describes the format.
    private static final String HEADER = "03" + "00000007" + "00000003" + "0001e240";
    private static final String V4_LISTENER = "0001" + "00" + "c0000250" + "01bb" + "03776562";
    private static final String V6_LISTENER = "0001" + "02" + "20010db8000a00000000000000000080" + "01bb" + "03776562";
    private static final String V4_TARGET = "0001" + "00" + "0a010001" + "1f90" + "00";
    private static final String V6_TARGET = "0001" + "02" + "20010db8000100000000000000000001" + "1f90" + "00";
    private static final String V4_CLIENT = "00000000" + "0a000000" + "0002" + "00001388" + "000003e8";
    private static final String V6_CLIENT =
            "00000000" + "20010db8000c00000000000000000007" + "0002" + "00001388" + "000003e8";
    private static final String V4_SOURCE = "0a0100fe" + "ee48";
    private static final String V6_SOURCE = "20010db80001000000000000000000fe" + "ee48";

    private static final FlowRecord TO_V6 =
            translated(Flows.withTarget(Flows.numbered(1), "[2001:db8:1::1]:8080"), "2001:db8:1::fe", false);
    private static final FlowRecord TO_V4 = translated(
            new FlowRecord(
                    Protocol.TCP,
                    new Flow.Peer(IpAddress.parse("2001:db8:c::7"), 2),
                    new Flow.Peer(IpAddress.parse("2001:db8:a::80"), 443),
                    Endpoint.of("10.1.0.1", 8080),
                    "web",
                    Duration.ofSeconds(5),
                    Duration.ofSeconds(1)),
            "10.1.0.254",
            false);
    private static final FlowRecord SAME_FAMILY = translated(Flows.numbered(1), "10.1.0.254", false);
    private static final CloseFlags CLIENT_FIN = new CloseFlags(CloseFlags.CLIENT_FIN);

    private final LockstepCluster nodes = new LockstepCluster();

    @Test
    void the_nat_address_has_the_same_ip_version_as_the_target() {
        assertFrame(TO_V4, "07" + HEADER + V6_LISTENER + V4_TARGET + "0001" + "04" + V6_CLIENT + V4_SOURCE);
        assertFrame(TO_V6, "07" + HEADER + V4_LISTENER + V6_TARGET + "0001" + "04" + V4_CLIENT + V6_SOURCE);
    }

    @Test
    void a_replicated_cross_family_flow_keeps_its_tcp_sequence_offsets_and_close_flags() {
        FlowRecord flow = FlowCopies.withSplice(TO_V4, Optional.of(new Flow.Splice(0xfedcba98, 8)))
                .withCloseFlags(CLIENT_FIN);

        assertFrame(
                flow,
                "07" + HEADER + V6_LISTENER + V4_TARGET + "0001" + "26" + V6_CLIENT + "fedcba9808" + V4_SOURCE + "01");
    }

    @Test
    void a_replication_frame_uses_the_oldest_format_version_that_can_encode_its_flows() {
        FlowRecord tunnelled = FlowCopies.withDirectReturn(
                Flows.withTarget(Flows.numbered(1), "[2001:db8:1::1]:8080"), Optional.of(DirectReturn.tunnel(6081)));

        assertFrame(SAME_FAMILY, "04" + HEADER + V4_LISTENER + V4_TARGET + "0001" + "04" + V4_CLIENT + V4_SOURCE);
        assertFrame(tunnelled, "05" + HEADER + V4_LISTENER + V6_TARGET + "0001" + "18" + V4_CLIENT + "17c1");
        assertFrame(
                SAME_FAMILY.withCloseFlags(CLIENT_FIN),
                "06" + HEADER + V4_LISTENER + V4_TARGET + "0001" + "24" + V4_CLIENT + V4_SOURCE + "01");
    }

    /**
     * Frame version 7 is required if a frame contains a flow translated between IPv4 and IPv6. All other frames must
     * use an older version.
     */
    @Test
    void a_replication_frame_is_refused_if_its_version_does_not_match_its_content() {
        byte[] crossFamily = FlowFrameWriter.write(frame(TO_V4));
        crossFamily[0] = 6;
        byte[] sameFamily = FlowFrameWriter.write(frame(SAME_FAMILY));
        sameFamily[0] = 7;

        for (byte[] bytes : List.of(crossFamily, sameFamily)) {
            assertThatThrownBy(() -> FlowFrameReader.read(bytes))
                    .isInstanceOf(Frames.MalformedException.class)
                    .hasMessageContaining("does not match the version");
        }
    }

    @Test
    void a_peer_too_old_to_support_ipv4_ipv6_translation_stays_in_sync() {
        LockstepCluster.Node owner = nodes.add("lb-1");
        LockstepCluster.Node current = nodes.add("lb-2");
        nodes.withoutCrossFamily.add(new NodeId("lb-3"));
        LockstepCluster.Node older = nodes.add("lb-3");
        owner.open(2);
        open(owner, TO_V4);
        nodes.run(SETTLE_TIME);
        nodes.restart(older, false); // the restart triggers a full resync
        open(owner, TO_V6);
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));

        assertThat(current.tables.route(Key.of(TO_V4))).contains(FlowRoute.of(TO_V4));
        assertThat(current.tables.route(Key.of(TO_V6))).contains(FlowRoute.of(TO_V6));
        assertThat(older.tables.replicas).containsOnlyKeys(LockstepCluster.key(2));
        Stream.of(owner, current, older)
                .forEach(node -> assertThat(nodes.status(node).peers().values()).allMatch(peer -> peer.repairs() == 0));

        nodes.withoutCrossFamily.clear();
        nodes.restart(older, true);
        nodes.run(SETTLE_TIME);
        assertThat(older.tables.replicas).hasSize(3);
    }

    @Test
    void older_peers_receive_no_updates_about_cross_family_flows() {
        LockstepCluster.Node owner = nodes.add("lb-1");
        nodes.withoutCrossFamily.add(new NodeId("lb-2"));
        nodes.add("lb-2"); // simulates an old version; an unsupported frame fails the test
        nodes.run(SETTLE_TIME);
        open(owner, TO_V6);
        nodes.run(SETTLE_TIME);
        assertThat(nodes.status(owner).unprotected()).isEqualTo(1);

        owner.setCloseFlags(1, CLIENT_FIN);
        nodes.run(SETTLE_TIME);
        owner.close(1);
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));
        assertThat(nodes.status(owner).unprotected()).isZero();
    }

    @Test
    void a_flow_is_not_replicated_if_its_nat_source_address_cannot_move_to_the_peer() {
        LockstepCluster.Node owner = nodes.add("lb-1");
        LockstepCluster.Node peer = nodes.add("lb-2");
        open(owner, translated(TO_V4, "10.1.0.254", true));
        nodes.run(SETTLE_TIME);

        assertThat(peer.tables.replicas).isEmpty();
        assertThat(nodes.status(owner).unprotected()).isEqualTo(1);
    }

    private static void open(LockstepCluster.Node node, FlowRecord flow) {
        node.tables.open(Key.of(flow), FlowRoute.of(flow));
    }

    private static FlowRecord translated(FlowRecord flow, String source, boolean staysWithHost) {
        return FlowCopies.withSource(
                flow, Optional.of(new TranslatedSource(new Flow.Peer(IpAddress.parse(source), 61_000), staysWithHost)));
    }

    private static FlowFrame frame(FlowRecord flow) {
        return new FlowFrame.Changes(new FlowFrame.Head(7, 3, 123_456), List.of(new FlowFrame.Change(true, flow)));
    }

    private static void assertFrame(FlowRecord flow, String hex) {
        assertThat(HexFormat.of().formatHex(FlowFrameWriter.write(frame(flow)))).isEqualTo(hex);
        assertThat(FlowFrameReader.read(HexFormat.of().parseHex(hex))).isEqualTo(frame(flow));
    }
}
