// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.node.cloud.HookSchedule.Call;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class HookScheduleTest {

    private final HookSchedule schedule = new HookSchedule(0);
    private long clockSeconds;

    private boolean isRoutedHere;
    private boolean isApiUp = true;
    private boolean takeHasEffect = true;

    /** Runs the schedule up to time {@code end}, in seconds. Returns the calls made, each with its time. */
    private List<String> runUntil(long end) {
        List<String> calls = new ArrayList<>();
        for (; clockSeconds <= end; clockSeconds++) {
            long nowMs = clockSeconds * 1_000;
            for (Optional<Call> call = schedule.dueCall(nowMs); call.isPresent(); call = schedule.dueCall(nowMs)) {
                calls.add(call.get().argument() + " " + clockSeconds);
                schedule.recordExit(simulateHook(call.get()), nowMs);
            }
        }
        return calls;
    }

    private Optional<String> simulateHook(Call call) {
        if (!isApiUp) {
            return Optional.of("API down");
        }
        isRoutedHere |= call == Call.TAKE && takeHasEffect;
        return call == Call.TAKE || isRoutedHere ? Optional.empty() : Optional.of("elsewhere");
    }

    /**
     * Each expected string is a hook script command and its time in seconds. "status" checks whether the cloud routes
     * the addresses to this node. "take" moves the addresses to this node.
     */
    @Test
    void a_new_master_immediately_moves_the_cloud_addresses_to_itself() {
        assertThat(runUntil(0)).containsExactly("status 0", "take 0");
        assertThat(schedule.failure()).isEmpty();
        assertThat(runUntil(35))
                .containsExactly("status 1", "status 3", "status 7", "status 15", "status 25", "status 35");
    }

    @Test
    void addresses_that_are_already_routed_to_this_node_are_not_moved_again() {
        isRoutedHere = true;
        assertThat(runUntil(60)).isNotEmpty().allMatch(call -> call.startsWith("status"));
    }

    @Test
    void a_new_master_quickly_reclaims_lost_cloud_addresses() {
        runUntil(1);
        isRoutedHere = false;
        assertThat(runUntil(4)).containsExactly("status 3", "take 3", "status 4");
        assertThat(schedule.failure()).isEmpty();
    }

    @Test
    void the_master_takes_its_addresses_back_if_the_cloud_routes_them_elsewhere() {
        runUntil(95);
        isRoutedHere = false;
        assertThat(runUntil(116)).containsExactly("status 105", "take 105", "status 106", "status 116");
    }

    /** In this test, "take 7" means an attempt at second 7 to move the cloud IP addresses to this node. */
    @Test
    void a_failed_move_of_cloud_addresses_is_retried_with_backoff() {
        isApiUp = false;
        assertThat(runUntil(35))
                .filteredOn(call -> call.startsWith("take"))
                .containsExactly("take 0", "take 1", "take 3", "take 7", "take 15", "take 25", "take 35");
        assertThat(schedule.failure()).contains("'take' fails (API down)");

        isApiUp = true;
        assertThat(runUntil(45)).containsExactly("status 45", "take 45");
        assertThat(schedule.failure()).isPresent();
        assertThat(runUntil(46)).containsExactly("status 46");
        assertThat(schedule.failure()).isEmpty();
    }

    @Test
    void a_timeout_of_the_status_hook_is_reported_as_a_failure_at_once() {
        schedule.recordNoResult("timed out", 0);
        assertThat(schedule.failure()).contains("'status' fails (timed out)");
        assertThat(runUntil(1)).containsExactly("take 0", "status 1");
        assertThat(schedule.failure()).isEmpty();
    }

    /** The script exits with 0 but has no effect. The node must retry it with backoff. */
    @Test
    void a_hook_script_that_has_no_effect_is_reported_as_failed() {
        takeHasEffect = false;
        assertThat(runUntil(25))
                .filteredOn(call -> call.startsWith("take"))
                .containsExactly("take 0", "take 1", "take 3", "take 7", "take 15", "take 25");
        assertThat(schedule.failure()).contains("'status' fails after a successful 'take' (elsewhere)");
    }
}
