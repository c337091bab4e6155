package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicContainer;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/**
 * Runs all table-driven test cases against the real BPF programs. Their scratch memory is filled with junk before each
 * packet, to find code that relies on zeroed memory.
 */
@KernelTest
class PacketRowsTest {

    private static Surroundings surroundings;
    private static final Map<Integer, DataPath> PATHS = new HashMap<>();

    @BeforeAll
    static void make() {
        surroundings = new Surroundings();
        for (Row row : Rows.all()) {
            PATHS.computeIfAbsent(row.room(), PacketRowsTest::load);
        }
    }

    @AfterAll
    static void cleanUp() {
        PATHS.values().forEach(DataPath::close);
        PATHS.clear();
        surroundings.close();
    }

    @TestFactory
    Stream<DynamicNode> each_table_driven_packet_case_passes() {
        return Rows.all().stream().map(PacketRowsTest::container);
    }

    private static DynamicContainer container(Row row) {
        return DynamicContainer.dynamicContainer(
                row.sentence(),
                row.families().stream()
                        .flatMap(family -> row.hooks().stream()
                                .map(hook -> DynamicTest.dynamicTest(
                                        row.sentence() + " [" + family + " " + hook + "]",
                                        () -> tell(row, family, hook)))));
    }

    private static void tell(Row row, Family family, Hook hook) {
        surroundings.inside(() -> {
            Story story = new Story(family, hook, PATHS.get(row.room()));
            row.story().accept(story);
            story.finish();
            assertThat(story.seen()).as("reasons").isEqualTo(row.reasons());
            return null;
        });
    }

    private static DataPath load(int room) {
        return surroundings.inside(() -> {
            DataPath path = new DataPath(surroundings, room);
            path.poison();
            return path;
        });
    }
}
