package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.Image;
import io.weir.engine.image.ImageDiff;
import io.weir.testing.MemoryDataplane;
import io.weir.testing.Seed;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests that the data path stays correct under random configuration changes and random write errors. */
class ConvergenceTest {

    /** After every map write, this test also checks that no listener selects another listener's targets. */
    @Test
    void the_data_path_matches_the_configuration_after_random_changes() {
        Seed.runCases(150, random -> settledHistory(random, 60, false).assertConverged());
    }

    @Test
    void the_data_path_ends_up_matching_the_configuration_even_if_map_writes_fail_at_random() {
        Seed.runCases(150, random -> settledHistory(random, 60, true).assertConverged());
    }

    @Test
    void a_restart_writes_nothing_to_the_data_path() {
        Seed.runCases(100, random -> {
            RandomHistory history = settledHistory(random, 40, false);
            history.fixture.dataplane.takeWrites();

            history.restart();

            assertThat(history.fixture.dataplane.takeWrites()).isEmpty();
            history.assertConverged();
        });
    }

    @Test
    void applying_the_computed_writes_brings_the_data_path_to_the_desired_state() {
        Seed.runCases(100, ConvergenceTest::assertDiffConverges);
    }

    private static void assertDiffConverges(Random random) {
        Image initial = settledHistory(random, 20, false).fixture.dataplane.read();
        Image desired = history(random, 20, false).fixture.dataplane.read();

        MemoryDataplane dataplane = MemoryDataplane.strict();
        ImageDiff.diff(dataplane.read(), initial).forEach(dataplane::apply);
        assertThat(dataplane.read()).isEqualTo(initial);

        assertThat(ImageDiff.diff(desired, desired)).isEmpty();
        MemoryDataplane fresh = MemoryDataplane.strict();
        ImageDiff.diff(fresh.read(), desired).forEach(fresh::apply);
        assertThat(fresh.read()).isEqualTo(desired);
        Image empty = Image.empty(desired.parameters());
        ImageDiff.diff(fresh.read(), empty).forEach(fresh::apply);
        assertThat(fresh.read()).isEqualTo(empty);
    }

    @Test
    void the_data_path_never_selects_a_wrong_target_during_a_long_series_of_changes() {
        Seed.runCases(1, random -> {
            RandomHistory history = new RandomHistory(true);
            for (int i = 0; i < Seed.scaledCount(10_000); i++) {
                history.applyRandomEvent(random.nextInt());
            }
            history.settle();
            history.assertConverged();
        });
    }

    /**
     * Creates an engine and applies random events to it.
     *
     * @param maxEvents the maximum number of events
     * @param failWrites whether writes to the BPF maps fail at random
     */
    private static RandomHistory history(Random random, int maxEvents, boolean failWrites) {
        RandomHistory history = new RandomHistory(failWrites);
        for (int i = random.nextInt(maxEvents); i >= 0; i--) {
            history.applyRandomEvent(random.nextInt());
        }
        return history;
    }

    private static RandomHistory settledHistory(Random random, int maxEvents, boolean failWrites) {
        RandomHistory history = history(random, maxEvents, failWrites);
        history.settle();
        return history;
    }
}
