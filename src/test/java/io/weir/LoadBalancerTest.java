package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.node.host.PinLock;
import io.weir.testing.KernelTest;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the cases in which the Java API refuses to start a node. */
@KernelTest
class LoadBalancerTest {

    @TempDir
    private Path directory;

    @Test
    void an_insecure_configuration_is_refused_before_any_bpf_object_is_pinned() {
        Path pins = directory.resolve("pins");
        Desired insecureConfig = ConfigFile.parse(
                "{:proxies [] :settings {:pin-path \"" + pins
                        + "\" :cluster {:enabled true :bind-address \"0.0.0.0\"}}}",
                "open.edn");
        assertThatThrownBy(() -> LoadBalancer.start(insecureConfig))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("anyone can join");
        assertThat(pins).doesNotExist();
    }

    @Test
    void a_second_node_on_the_same_pin_path_is_refused() {
        Path pins = directory.resolve("pins");
        try (PinLock _ = PinLock.acquire(pins)) {
            assertThatThrownBy(() -> LoadBalancer.start(emptyConfig(pins)))
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessage("a load balancer of this process runs on " + pins + ": close it first");
        }
        assertThat(pins).doesNotExist();
    }

    @Test
    void a_failed_start_releases_the_pin_lock() {
        Path pins = directory.resolve("pins");
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThatThrownBy(() -> LoadBalancer.start(emptyConfig(pins)))
                    .hasMessageContaining("is not in a BPF file system");
        }
        PinLock.acquire(pins).close();
    }

    private static Desired emptyConfig(Path pins) {
        return new Desired(List.of(), Settings.DEFAULT.withPinPath(pins));
    }
}
