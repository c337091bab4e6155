package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.MembershipEvent;
import io.weir.cluster.link.PeerAddress;
import io.weir.engine.Notice.MemberChange;
import io.weir.engine.Notice.MemberNotice;
import io.weir.model.NodeId;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class MemberNoticesTest {

    private static final NodeId NODE = new NodeId("lb-2");
    private static final UUID BOOT_ID = new UUID(0, 1);
    private static final PeerAddress ADDRESS = new PeerAddress("192.0.2.2", 7946);

    static Stream<Arguments> events() {
        return Stream.of(
                Arguments.of(
                        new MembershipEvent(MemberChange.JOIN, NODE, BOOT_ID, ADDRESS),
                        MemberChange.JOIN,
                        "at 192.0.2.2:7946"),
                Arguments.of(
                        new MembershipEvent(MemberChange.RESTART, NODE, BOOT_ID, ADDRESS),
                        MemberChange.RESTART,
                        "at 192.0.2.2:7946"),
                Arguments.of(
                        new MembershipEvent(MemberChange.SUSPECT, NODE, BOOT_ID, ADDRESS), MemberChange.SUSPECT, ""),
                Arguments.of(
                        new MembershipEvent(MemberChange.RECOVER, NODE, BOOT_ID, ADDRESS), MemberChange.RECOVER, ""),
                Arguments.of(new MembershipEvent(MemberChange.LEAVE, NODE, BOOT_ID, ADDRESS), MemberChange.LEAVE, ""),
                Arguments.of(new MembershipEvent(MemberChange.DEAD, NODE, BOOT_ID, ADDRESS), MemberChange.DEAD, ""),
                Arguments.of(
                        new MembershipEvent(MemberChange.NAME_TAKEN, NODE, BOOT_ID, ADDRESS),
                        MemberChange.NAME_TAKEN,
                        "by the node at 192.0.2.2:7946"));
    }

    @ParameterizedTest
    @MethodSource("events")
    void each_cluster_membership_event_is_converted_to_the_matching_notification(
            MembershipEvent event, MemberChange change, String detail) {
        assertThat(event.notice()).isEqualTo(new MemberNotice(NODE, change, detail));
    }
}
