package io.weir.packet;

import io.weir.model.IpAddress.Family;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowingConsumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;

/** Base class for tests that share one network namespace, which is created before the first test. */
abstract class SurroundedTest {

    static Surroundings surroundings;

    @BeforeAll
    static void surround() {
        surroundings = new Surroundings();
    }

    @AfterAll
    static void leave() {
        surroundings.close();
    }

    /** Runs a test at the XDP hook, on a data path with empty maps. */
    static void run(Family family, Consumer<Story> test) {
        run(family, Hook.XDP, Row.ROOMY, test);
    }

    /** Runs a test at the given hook, on a data path whose flow table holds {@code room} flows. */
    static void run(Family family, Hook hook, int room, Consumer<Story> test) {
        withDataPath(room, path -> {
            Story story = new Story(family, hook, path);
            test.accept(story);
            story.finish();
        });
    }

    /** Runs a test inside the namespace, on a data path with empty maps. */
    static void withDataPath(int room, ThrowingConsumer<DataPath> test) {
        surroundings.inside(() -> {
            try (DataPath path = new DataPath(surroundings, room)) {
                test.accept(path);
            }
            return null;
        });
    }
}
