package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.Image;
import io.weir.engine.image.ImageDiff;
import io.weir.testing.MemoryDataplane;
import io.weir.testing.Seed;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Applies random changes while a fake kernel fails map writes at random. No connection may ever get a wrong target, and
 * the data path must end up with the whole configuration.
 */
class ConvergenceTest {

    /** After every map write, this test also checks that no listener selects another listener's targets. */
    @Test
    void the_data_path_matches_the_configuration_after_random_changes() {
        Seed.times(150, random -> settled(random, 60, false).assertAllIsAsWanted());
    }

    @Test
    void the_data_path_ends_up_matching_the_configuration_even_if_map_writes_fail_at_random() {
        Seed.times(150, random -> settled(random, 60, true).assertAllIsAsWanted());
    }

    @Test
    void a_restart_writes_nothing_to_the_data_path() {
        Seed.times(100, random -> {
            RandomHistory history = settled(random, 40, false);
            history.rig.dataplane.takeWrites();

            history.restart();

            assertThat(history.rig.dataplane.takeWrites()).isEmpty();
            history.assertAllIsAsWanted();
        });
    }

    @Test
    void applying_the_computed_writes_brings_the_data_path_to_the_desired_state() {
        Seed.times(100, ConvergenceTest::diffLeadsThere);
    }

    private static void diffLeadsThere(Random random) {
        Image from = settled(random, 20, false).rig.dataplane.read();
        Image wanted = history(random, 20, false).rig.dataplane.read();

        MemoryDataplane dataplane = MemoryDataplane.strict();
        ImageDiff.diff(dataplane.read(), from).forEach(dataplane::apply);
        assertThat(dataplane.read()).isEqualTo(from);

        assertThat(ImageDiff.diff(wanted, wanted)).isEmpty();
        MemoryDataplane fresh = MemoryDataplane.strict();
        ImageDiff.diff(fresh.read(), wanted).forEach(fresh::apply);
        assertThat(fresh.read()).isEqualTo(wanted);
        Image nothing = Image.empty(wanted.parameters());
        ImageDiff.diff(fresh.read(), nothing).forEach(fresh::apply);
        assertThat(fresh.read()).isEqualTo(nothing);
    }

    @Test
    void the_data_path_never_selects_a_wrong_target_during_a_long_series_of_changes() {
        Seed.times(1, random -> {
            RandomHistory history = new RandomHistory(true);
            for (int i = 0; i < Seed.thinned(10_000); i++) {
                history.happen(random.nextInt());
            }
            history.settle();
            history.assertAllIsAsWanted();
        });
    }

    /**
     * Creates an engine and applies random events to it.
     *
     * @param most the maximum number of events
     * @param failing whether writes to the BPF maps fail at random
     */
    private static RandomHistory history(Random random, int most, boolean failing) {
        RandomHistory history = new RandomHistory(failing);
        for (int i = random.nextInt(most); i >= 0; i--) {
            history.happen(random.nextInt());
        }
        return history;
    }

    private static RandomHistory settled(Random random, int most, boolean failing) {
        RandomHistory history = history(random, most, failing);
        history.settle();
        return history;
    }
}
