package io.weir.packet;

import io.weir.model.IpAddress.Family;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowingConsumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;

/** Base class for tests that share one network namespace, which is created before the first test. */
abstract class PacketNamespaceTest {

    static PacketNamespace namespace;

    @BeforeAll
    static void createNamespace() {
        namespace = new PacketNamespace();
    }

    @AfterAll
    static void closeNamespace() {
        namespace.close();
    }

    /** Runs a test at the XDP hook, on a data path with empty maps. */
    static void run(Family family, Consumer<PacketScript> test) {
        run(family, Hook.XDP, Row.DEFAULT_CAPACITY, test);
    }

    /** Runs a test at the given hook, on a data path whose flow table holds {@code capacity} flows. */
    static void run(Family family, Hook hook, int capacity, Consumer<PacketScript> test) {
        withDataPath(capacity, path -> {
            PacketScript script = new PacketScript(family, hook, path);
            test.accept(script);
            script.finish();
        });
    }

    /** Runs a test inside the namespace, on a data path with empty maps. */
    static void withDataPath(int capacity, ThrowingConsumer<DataPath> test) {
        namespace.inside(() -> {
            try (DataPath path = new DataPath(namespace, capacity)) {
                test.accept(path);
            }
            return null;
        });
    }
}
