// SPDX-License-Identifier: Apache-2.0
package io.weir.node.problems;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ReplicationStatus;
import io.weir.model.NodeId;
import io.weir.model.Outage;
import io.weir.stats.DataPathCounts.Verdict;
import io.weir.stats.Reason;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class FullTableTest {

    private static final int CAPACITY = 200;

    private final FullTable table = new FullTable();

    @ParameterizedTest
    @EnumSource(names = {"TABLE_FULL", "NO_ROOM"})
    void a_full_table_is_reported_for_30_seconds_after_the_last_affected_packet(Reason reason) {
        assertThat(withPackets(reason, 7, 0))
                .as("packets from before the start")
                .isEmpty();
        assertThat(withPackets(reason, 8, 1_000)).containsExactly("connections");
        assertThat(withPackets(reason, 8, 31_000)).containsExactly("connections");
        assertThat(withPackets(reason, 8, 31_001)).isEmpty();
    }

    @Test
    void refused_replicas_are_reported_until_the_table_has_room() {
        assertThat(withReplicas(CAPACITY, 0, 0)).isEmpty();
        assertThat(withReplicas(CAPACITY, 100, 1_000)).containsExactly("replicas");
        assertThat(withReplicas(CAPACITY - 1, 100, 600_000)).containsExactly("replicas");
        assertThat(withReplicas(CAPACITY / 2, 100, 601_000)).isEmpty();
        assertThat(withReplicas(CAPACITY, 100, 602_000))
                .as("full again, without a new refusal")
                .isEmpty();
    }

    private List<String> withPackets(Reason reason, long packets, long nowMs) {
        List<Verdict> verdicts = List.of(new Verdict(reason.verdict().text(), reason.text(), packets));
        return subjects(table.find(verdicts, ReplicationStatus.NONE, nowMs));
    }

    private List<String> withReplicas(long stored, long refused, long nowMs) {
        var peers = Map.of(
                new NodeId("lb-2"), new ReplicationStatus.Peer(true, true, true, stored, 0, 0, 0, 0, 0, refused, 0, 0));
        var status = new ReplicationStatus(peers, true, 0, stored, CAPACITY, 0, Duration.ZERO, Duration.ZERO, 0, 0);
        return subjects(table.find(List.of(), status, nowMs));
    }

    private static List<String> subjects(List<Outage> problems) {
        return problems.stream().map(Outage::subject).toList();
    }
}
