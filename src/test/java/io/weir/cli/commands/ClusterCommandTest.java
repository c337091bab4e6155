package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.api.ClusterNode;
import io.weir.cli.ExitCode;
import io.weir.testing.FakeCluster;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the {@code weir cluster} commands. */
class ClusterCommandTest extends NodeCommandFixture {

    @Test
    void the_cluster_command_explains_how_to_enable_clustering_if_it_is_disabled() {
        assertThat(run("cluster")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .isEqualTo("clustering is disabled: set :cluster {:enabled true} under :settings, and restart it\n");
        assertThat(run("cluster", "sync")).isEqualTo(ExitCode.FAILED);
        assertThat(err.toString()).startsWith("weir: this node is in no cluster: write :cluster {:enabled true}");
        assertThat(run("cluster", "stauts")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString())
                .isEqualTo("weir: 'weir cluster' takes status, nodes, sync, diff, invite or forget, not 'stauts'\n");
    }

    @Test
    void the_cluster_subcommands_report_the_state_of_the_cluster() throws IOException {
        fixture.cluster.join();
        assertThat(run("cluster", "status")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines())
                .contains(
                        "lb-1 at 10.0.0.1:7946, 3 alive in the cluster",
                        "insecure: anyone who can reach the cluster port can join; set :keyring-file",
                        "no forward secrecy on the links to lb-3; upgrade them, then set :require-forward-secrecy true",
                        "local, unprotected               3",
                        "replicated from lb-2            40",
                        "taken over from peers            5",
                        "replication lag p99 (ms)       7.0",
                        "wrong_key               2");
        assertThat(run("cluster", "nodes")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines())
                .containsExactly(
                        "NODE  STATE  SINCE       ADDRESS        REPLICAS  IN SYNC",
                        "lb-1  alive  1 min 30 s  10.0.0.1:7946         -  this node",
                        "lb-2  alive  1 min 30 s  10.0.0.2:7946        40  yes",
                        "lb-3  alive  1 min 30 s  10.0.0.3:7946         0  no");
        assertThat(runJson("cluster", "nodes", "--json").at("/lb-2/state").asText())
                .isEqualTo("alive");
        assertThat(run("cluster", "sync")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("target state and connections: in sync with lb-2, lb-3\n");

        fixture.cluster.setLaggingPeers(FakeCluster.PEER);
        assertThat(run("cluster", "sync")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).contains("not in sync after 20 s with lb-2");
        fixture.cluster.setLaggingPeers();
        fixture.cluster.setDeadPeers(FakeCluster.THIRD);
        assertThat(run("cluster", "sync")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).contains("in sync with lb-2; left or died during the sync: lb-3");
    }

    @Test
    void the_sync_command_fails_for_a_dead_peer_but_not_for_a_cleanly_stopped_peer() {
        fixture.cluster.setStatus(FakeCluster.threeNodeStatus(ClusterNode.State.DEAD));
        assertThat(run("cluster", "sync")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).isEqualTo("target state and connections: in sync with lb-2; dead: lb-3\n");

        fixture.cluster.setStatus(FakeCluster.threeNodeStatus(ClusterNode.State.LEFT));
        assertThat(run("cluster", "sync")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("target state and connections: in sync with lb-2\n");
    }

    @ParameterizedTest
    @CsvSource({"DEAD, 1, ; dead: lb-2", "LEFT, 0, ''"})
    void the_cluster_sync_command_reports_that_no_peer_is_alive(
            ClusterNode.State state, int exitCode, String deadPeersSuffix) {
        // The command fails if the only peer is dead. It succeeds if that peer left cleanly.
        fixture.cluster.setStatus(FakeCluster.twoNodeStatus(state));
        assertThat(run("cluster", "sync")).isEqualTo(exitCode);
        assertThat(out.toString())
                .isEqualTo("no peer is alive, so there is nothing to compare" + deadPeersSuffix
                        + "; 'weir cluster nodes' lists the known nodes\n");
    }

    @Test
    void the_cluster_forget_command_removes_the_node_with_the_given_name() {
        fixture.cluster.setStatus(FakeCluster.threeNodeStatus(ClusterNode.State.DEAD));

        assertThat(run("cluster", "forget")).isEqualTo(ExitCode.USAGE);
        assertThat(run("cluster", "nodes", "lb-3")).isEqualTo(ExitCode.USAGE);
        assertThat(run("cluster", "forget", "lb-9")).isEqualTo(ExitCode.FAILED);
        assertThat(fixture.cluster.forgottenNodes).isEmpty();

        assertThat(run("cluster", "forget", "lb-3")).isEqualTo(ExitCode.DONE);
        assertThat(fixture.cluster.forgottenNodes).containsExactly(FakeCluster.THIRD);
    }
}
