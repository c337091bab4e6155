package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class InitialSyncTest {

    private long nowNanos = 7;
    private long progress;
    private Optional<String> exclusion = Optional.empty();
    private Optional<String> pendingReason = Optional.of("the connections of lb-2 are not synchronised yet");

    private InitialSync newSync(boolean isResumed) {
        return new InitialSync(isResumed, () -> nowNanos, () -> exclusion, () -> pendingReason, () -> progress);
    }

    @Test
    void a_peer_that_joins_after_the_initial_sync_does_not_make_the_node_unready() {
        InitialSync sync = newSync(false);
        assertThat(sync.blocker()).hasValue("the connections of lb-2 are not synchronised yet");
        pendingReason = Optional.empty();
        assertThat(sync.blocker()).isEmpty();
        pendingReason = Optional.of("the connections of lb-3 are not synchronised yet");
        assertThat(sync.blocker()).isEmpty();
    }

    @Test
    void the_sync_timeout_does_not_start_until_the_data_path_is_loaded() {
        InitialSync sync = newSync(false);
        nowNanos += InitialSync.STALL_TIMEOUT.toNanos();
        assertThat(sync.blocker()).isPresent();
    }

    @Test
    void a_node_becomes_ready_after_a_timeout_if_its_initial_sync_stalls() {
        InitialSync sync = newSync(false);
        assertThat(sync.blocker()).isPresent();
        nowNanos += InitialSync.STALL_TIMEOUT.toNanos() - 1;
        assertThat(sync.blocker()).isPresent();
        nowNanos++;
        assertThat(sync.blocker()).isEmpty();
    }

    @Test
    void a_starting_node_never_becomes_ready_while_it_is_excluded_from_the_cluster() {
        InitialSync sync = newSync(false);
        pendingReason = Optional.empty();
        exclusion = Optional.of("another has its name");
        nowNanos += 2 * InitialSync.STALL_TIMEOUT.toNanos();
        assertThat(sync.blocker()).hasValue("this node takes no part in the cluster: another has its name");
        assertThat(newSync(true).blocker()).isEmpty();
        exclusion = Optional.empty();
        assertThat(sync.blocker()).isEmpty();
        exclusion = Optional.of("another has its name");
        assertThat(sync.blocker()).isEmpty();
    }

    @Test
    void a_node_is_ready_at_once_if_its_synchronized_flow_table_survived_the_restart() {
        assertThat(newSync(true).blocker()).isEmpty();
    }

    @Test
    void the_initial_sync_timeout_restarts_whenever_a_replicated_connection_arrives() {
        InitialSync sync = newSync(false);
        for (int i = 0; i < 100; i++) {
            nowNanos += InitialSync.STALL_TIMEOUT.toNanos() - 1;
            progress++;
            assertThat(sync.blocker()).isPresent();
        }
        nowNanos += InitialSync.STALL_TIMEOUT.toNanos() - 1;
        assertThat(sync.blocker()).isPresent();
        nowNanos++;
        assertThat(sync.blocker()).isEmpty();
    }

    @Test
    void orphaned_flows_delay_the_initial_sync_by_at_most_90_seconds() {
        // A flow is orphaned if its node has died and no peer has taken it over yet.
        InitialSync sync =
                new InitialSync(false, () -> nowNanos, Optional::empty, () -> Optional.of("orphans"), () -> 0);
        assertThat(sync.blocker()).isPresent();
        sync.extendForOrphans();

        nowNanos += Duration.ofSeconds(89).toNanos();
        assertThat(sync.blocker()).contains("orphans");
        nowNanos += Duration.ofSeconds(1).toNanos();
        assertThat(sync.blocker()).isEmpty();
    }
}
