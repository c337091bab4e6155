package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import org.junit.jupiter.api.Test;

class InitialSyncTest {

    private long now = 7;
    private long progress;
    private Optional<String> outside = Optional.empty();
    private Optional<String> missing = Optional.of("the connections of lb-2 are not drawn yet");

    private InitialSync started(boolean resumed) {
        return new InitialSync(resumed, () -> now, () -> outside, () -> missing, () -> progress);
    }

    @Test
    void a_node_waits_until_it_knows_all_of_its_peers_and_for_nobody_who_comes_later() {
        InitialSync young = started(false);
        assertThat(young.behind()).hasValue("the connections of lb-2 are not drawn yet");
        missing = Optional.empty();
        assertThat(young.behind()).isEmpty();
        missing = Optional.of("the connections of lb-3 are not drawn yet");
        assertThat(young.behind()).isEmpty();
    }

    @Test
    void a_silent_peer_does_not_keep_a_node_from_being_ready() {
        InitialSync young = started(false);
        now += InitialSync.PATIENCE.toNanos() - 1;
        assertThat(young.behind()).isPresent();
        now++;
        assertThat(young.behind()).isEmpty();
    }

    @Test
    void a_node_that_takes_no_part_is_not_ready_however_long_that_lasts_unless_it_was_ready_before() {
        InitialSync young = started(false);
        missing = Optional.empty();
        outside = Optional.of("another has its name");
        now += 2 * InitialSync.PATIENCE.toNanos();
        assertThat(young.behind()).hasValue("this node takes no part in the cluster: another has its name");
        assertThat(started(true).behind()).isEmpty();
        outside = Optional.empty();
        assertThat(young.behind()).isEmpty();
        outside = Optional.of("another has its name");
        assertThat(young.behind()).isEmpty();
    }

    @Test
    void a_node_that_goes_on_over_a_data_path_that_was_in_sync_waits_for_nobody() {
        assertThat(started(true).behind()).isEmpty();
    }

    @Test
    void a_node_is_not_ready_while_connections_arrive_and_its_patience_begins_with_the_last() {
        InitialSync young = started(false);
        for (int i = 0; i < 100; i++) {
            now += InitialSync.PATIENCE.toNanos() - 1;
            progress++;
            assertThat(young.behind()).isPresent();
        }
        now += InitialSync.PATIENCE.toNanos() - 1;
        assertThat(young.behind()).isPresent();
        now++;
        assertThat(young.behind()).isEmpty();
    }
}
