// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.ExitCode;
import io.weir.stats.TrackedFlows.TrackedFlow;
import io.weir.testing.BuiltProgram;
import java.io.BufferedReader;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RebalanceCommandTest extends NodeCommandFixture {

    /** Creates an imbalance: two targets with weights 70 and 30 get 10 connections each. */
    @BeforeEach
    void addFlows() {
        fixture.flows.add(21);
        fixture.flows.table.removeIf(tracked -> tracked.flow().sniRoute().isPresent());
    }

    @Test
    void a_dry_run_of_rebalance_prints_the_plan_and_resets_no_connections() throws IOException {
        fixture.vipRoles = Map.of();
        assertThat(run("rebalance", "web", "--dry-run", "--yes")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualToNormalizingWhitespace("""
                GROUP TARGET OPEN SHARE TO RESET
                default 10.0.0.1:8080 10 14 0
                default 10.0.0.2:8080 10 6 4
                192.168.0.0/16 10.0.0.3:8080 0 0 0
                would reset up to 4 connections
                """);
        assertThat(runJson("rebalance", "web", "--dry-run", "--json")
                        .path("planned")
                        .asInt())
                .isEqualTo(4);
        assertThat(fixture.openConnections()).isEqualTo(20);
    }

    @Test
    void rebalance_resets_no_connections_without_confirmation() {
        assertThat(run("rebalance", "web")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("no terminal", "--yes");
        services.defaultAnswer = Optional.of("n");
        assertThat(run("rebalance", "web")).isEqualTo(ExitCode.FAILED);
        assertThat(services.lastPrompt).isEqualTo("Reset up to 4 connections, 50 per second? [y/N] ");
        assertThat(fixture.openConnections()).isEqualTo(20);
    }

    @Test
    void rebalance_reports_the_number_of_reset_connections_as_json() throws IOException {
        fixture.flows.afterEnd = flow -> fixture.flows.table.add(new TrackedFlow(flow, 1, 1, false, Optional.empty()));
        services.defaultAnswer = Optional.of("y");
        assertThat(runJson("rebalance", "web", "--json").path("message").asText())
                .isEqualTo("reset 4 of 4 connections; the connections are balanced");
        services.defaultAnswer = Optional.empty();
        assertThat(run("rebalance", "web")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("nothing to reset");
    }

    @Test
    void a_rebalance_stops_and_exits_with_1_if_a_vip_moves() {
        fixture.flows.afterEnd = _ -> fixture.vipRoles = Map.of();
        assertThat(run("rebalance", "web", "--yes")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).contains("reset 2 of 4 connections; stopped, because a VIP has moved");
    }

    @Test
    void a_rebalance_exits_with_1_if_the_connections_move_to_a_peer_without_a_role_change() {
        fixture.flows.afterEnd = _ -> {
            fixture.flows.table.clear();
            fixture.handovers++;
        };
        assertThat(run("rebalance", "web", "--yes")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).contains("stopped, because connections have moved to another node");
    }

    @Test
    void a_rebalance_succeeds_while_other_connections_move_to_a_peer() {
        fixture.flows.afterEnd = flow -> {
            fixture.flows.table.add(new TrackedFlow(flow, 1, 1, false, Optional.empty()));
            fixture.handovers++;
        };
        assertThat(run("rebalance", "web", "--yes")).isEqualTo(ExitCode.DONE);
    }

    @Test
    void an_unknown_proxy_and_an_invalid_rate_are_refused() {
        assertThat(run("rebalance", "wep")).isEqualTo(ExitCode.FAILED);
        assertThat(err.toString()).contains("the nearest known one is web");
        assertThat(run("rebalance", "web", "--rate", "0")).isEqualTo(ExitCode.USAGE);
    }

    /** The test pauses the rebalance after 2 connection resets, and then interrupts the command with SIGTERM. */
    @Test
    @Tag("slow")
    void an_interrupted_rebalance_prints_the_number_of_resets() throws IOException {
        Semaphore resetPermits = new Semaphore(2);
        fixture.flows.afterEnd = _ -> resetPermits.acquireUninterruptibly();
        ProcessBuilder command = new ProcessBuilder(BuiltProgram.command("rebalance", "web", "--yes"));
        command.environment().put("WEIR_URL", fixture.admin.url());
        Process process = command.redirectErrorStream(true).start();
        try (BufferedReader output = process.inputReader()) {
            assertThat(output.lines().anyMatch(line -> line.startsWith("reset 2 of 4")))
                    .isTrue();
            process.toHandle().destroy();
            assertThat(output.lines()).anyMatch(line -> line.startsWith("interrupted after at least 2 resets"));
        } finally {
            resetPermits.release(2);
            process.destroyForcibly();
        }
    }
}
