package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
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
class PacketRowsTest extends PacketNamespaceTest {

    private static DataPath path;

    @BeforeAll
    static void load() {
        path = namespace.inside(() -> new DataPath(namespace, Row.DEFAULT_CAPACITY));
        path.setPoisoned(true);
    }

    @AfterAll
    static void unload() {
        path.close();
    }

    @TestFactory
    Stream<DynamicNode> each_table_driven_packet_case_passes() {
        return Rows.all().stream().map(PacketRowsTest::container);
    }

    private static DynamicContainer container(Row row) {
        return DynamicContainer.dynamicContainer(
                row.description(),
                row.families().stream()
                        .flatMap(family -> row.hooks().stream()
                                .map(hook -> DynamicTest.dynamicTest(
                                        row.description() + " [" + family + " " + hook + "]",
                                        () -> runRow(row, family, hook)))));
    }

    private static void runRow(Row row, Family family, Hook hook) {
        namespace.inside(() -> {
            path.setConnectionLimit(row.capacity());
            PacketScript script = new PacketScript(family, hook, path);
            row.script().accept(script);
            script.finish();
            assertThat(script.seenReasons()).as("reasons").isEqualTo(row.reasons());
            return null;
        });
    }
}
