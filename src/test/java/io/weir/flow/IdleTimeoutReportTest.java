// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.DirectReturn;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.TranslatedSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Tests the idle time that a node reports for a connection that it has reset. A peer with a recent packet keeps the
 * connection only if the reported time exceeds the idle timeout; {@code IdleResetTest} tests that side.
 */
class IdleTimeoutReportTest {

    private static final FlowRecord IDLE_FLOW = Flows.numbered(0).olderBy(300_000, 300_000);
    private static final IpAddress TARGET = IDLE_FLOW.target().address();

    @Test
    void the_reset_of_a_connection_to_a_local_server_applies_to_all_nodes() {
        assertThat(reportedIdleTime(IDLE_FLOW, TARGET)).isZero();
    }

    @Test
    void a_peer_may_keep_a_connection_to_a_server_on_another_host() {
        assertThat(reportedIdleTime(IDLE_FLOW, IpAddress.parse("10.1.0.99"))).isEqualTo(IDLE_FLOW.idle());
    }

    @Test
    void a_peer_may_keep_a_connection_whose_replies_need_no_translation_on_the_host_of_the_server() {
        TranslatedSource source =
                new TranslatedSource(new Flow.Peer(IDLE_FLOW.vip().address(), 61_000), false);
        FlowRecord fullNat = FlowCopies.withSource(IDLE_FLOW, Optional.of(source));
        FlowRecord directReturn = FlowCopies.withDirectReturn(IDLE_FLOW, Optional.of(DirectReturn.BY_MAC));

        assertThat(reportedIdleTime(fullNat, TARGET)).isEqualTo(IDLE_FLOW.idle());
        assertThat(reportedIdleTime(directReturn, TARGET)).isEqualTo(IDLE_FLOW.idle());
    }

    /** Resets the connection on a host with the given address, and returns the idle time that its peer receives. */
    private static Duration reportedIdleTime(FlowRecord flow, IpAddress hostAddress) {
        LockstepCluster nodes = new LockstepCluster();
        LockstepCluster.Node owner = nodes.add("lb-1");
        nodes.add("lb-2");
        owner.exchange.vipMoves.update(Set.of(hostAddress), nodes.now());
        owner.tables.open(ModelTables.Key.of(flow), ModelTables.FlowRoute.of(flow));
        nodes.run(Duration.ofSeconds(1));

        List<FlowFrame.Change> changes = new ArrayList<>();
        nodes.frameFilter = frame -> {
            if (FlowFrameReader.read(frame) instanceof FlowFrame.Changes batch) {
                changes.addAll(batch.changes());
            }
            return frame;
        };
        owner.exchange.onClosed(flow.withCloseFlags(new CloseFlags(CloseFlags.DELETED)), nodes.now(), nodes.now());
        nodes.run(Duration.ofMillis(300));

        assertThat(changes).singleElement().matches(change -> !change.open());
        return changes.getFirst().flow().idle();
    }
}
