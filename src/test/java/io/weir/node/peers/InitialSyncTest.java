package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class InitialSyncTest {

    private long now = 7;
    private long progress;
    private Optional<String> exclusion = Optional.empty();
    private Optional<String> missing = Optional.of("the connections of lb-2 are not synchronised yet");

    private InitialSync started(boolean resumed) {
        return new InitialSync(resumed, () -> now, () -> exclusion, () -> missing, () -> progress);
    }

    @Test
    void a_peer_that_joins_after_the_initial_sync_does_not_make_the_node_unready() {
        InitialSync sync = started(false);
        assertThat(sync.behind()).hasValue("the connections of lb-2 are not synchronised yet");
        missing = Optional.empty();
        assertThat(sync.behind()).isEmpty();
        missing = Optional.of("the connections of lb-3 are not synchronised yet");
        assertThat(sync.behind()).isEmpty();
    }

    @Test
    void the_sync_timeout_does_not_start_until_the_data_path_is_loaded() {
        InitialSync sync = started(false);
        now += InitialSync.STALL_TIMEOUT.toNanos();
        assertThat(sync.behind()).isPresent();
    }

    @Test
    void a_node_becomes_ready_after_a_timeout_if_its_initial_sync_stalls() {
        InitialSync sync = started(false);
        assertThat(sync.behind()).isPresent();
        now += InitialSync.STALL_TIMEOUT.toNanos() - 1;
        assertThat(sync.behind()).isPresent();
        now++;
        assertThat(sync.behind()).isEmpty();
    }

    @Test
    void a_starting_node_never_becomes_ready_while_it_is_excluded_from_the_cluster() {
        InitialSync sync = started(false);
        missing = Optional.empty();
        exclusion = Optional.of("another has its name");
        now += 2 * InitialSync.STALL_TIMEOUT.toNanos();
        assertThat(sync.behind()).hasValue("this node takes no part in the cluster: another has its name");
        assertThat(started(true).behind()).isEmpty();
        exclusion = Optional.empty();
        assertThat(sync.behind()).isEmpty();
        exclusion = Optional.of("another has its name");
        assertThat(sync.behind()).isEmpty();
    }

    @Test
    void a_restarted_node_is_ready_at_once_if_its_flow_table_was_already_in_sync() {
        assertThat(started(true).behind()).isEmpty();
    }

    @Test
    void the_initial_sync_timeout_restarts_whenever_a_replicated_connection_arrives() {
        InitialSync sync = started(false);
        for (int i = 0; i < 100; i++) {
            now += InitialSync.STALL_TIMEOUT.toNanos() - 1;
            progress++;
            assertThat(sync.behind()).isPresent();
        }
        now += InitialSync.STALL_TIMEOUT.toNanos() - 1;
        assertThat(sync.behind()).isPresent();
        now++;
        assertThat(sync.behind()).isEmpty();
    }

    @Test
    void the_initial_sync_waits_up_to_90_seconds_for_orphaned_connections() {
        InitialSync sync = new InitialSync(false, () -> now, Optional::empty, () -> Optional.of("orphans"), () -> 0);
        assertThat(sync.behind()).isPresent();
        sync.awaitOrphans();

        now += Duration.ofSeconds(89).toNanos();
        assertThat(sync.behind()).contains("orphans");
        now += Duration.ofSeconds(1).toNanos();
        assertThat(sync.behind()).isEmpty();
    }
}
