package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Desired;
import io.weir.model.HeapNeed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the size limits, using small files that expand to large configurations. */
class SizesTest {

    private static final long MIB = 1 << 20;

    private static String ednVector(int count, IntFunction<String> item) {
        return IntStream.rangeClosed(1, count).mapToObj(item).collect(Collectors.joining(" ", "[", "]"));
    }

    private static String proxy(int number, int interfaces, int ports) {
        return "{:name \"p%d\" :listen {:interfaces %s :ports %s} :default-target {:ip \"10.0.0.1\" :port 80}}"
                .formatted(
                        number,
                        ednVector(interfaces, i -> "\"e" + number + "." + i + "\""),
                        ednVector(ports, String::valueOf));
    }

    /** Returns a configuration in which 200 targets inherit a health check with the given HTTP path. */
    private static Desired configWithInheritedCheck(String path) {
        return ConfigFile.parse(
                """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80} :default-target %s}]
                 :settings {:health-check-defaults {:path "%s"}}}
                """.formatted(
                        ednVector(200, i -> "{:ip \"10.0.0." + i + "\" :port 80 :weight 1 :health-check {}}"), path),
                "weir.edn");
    }

    @Test
    void a_configuration_with_too_many_listeners_is_refused_before_the_listeners_are_created() {
        assertThatThrownBy(() -> ConfigFile.parse("{:proxies [" + proxy(1, 5000, 5000) + "]}", "weir.edn"))
                .hasMessageStartingWith(
                        "weir.edn:1: proxies[0].listen: 50000000 listeners are too many: the data path holds 65536");
        assertThatThrownBy(() ->
                        ConfigFile.parse("{:proxies " + ednVector(50, i -> proxy(i, 200, 200)) + "}", "weir.edn"))
                .hasMessageStartingWith("weir.edn:1: proxies: 4000000 listeners are too many");
    }

    @Test
    void the_heap_estimate_includes_health_check_settings_that_targets_inherit() {
        assertThat(HeapNeed.shortage(configWithInheritedCheck("/"), 0, 64 * MIB))
                .isEmpty();
        assertThat(HeapNeed.shortage(configWithInheritedCheck("/"), 64 * MIB, 64 * MIB))
                .isPresent();
        assertThat(HeapNeed.shortage(configWithInheritedCheck("/".repeat(60_000)), 0, 64 * MIB)
                        .orElseThrow())
                .matches("the configuration needs about 1.. MiB of heap, and the heap is limited to .*");
    }

    @Test
    void a_configuration_that_weir_saved_itself_may_exceed_the_file_size_limit(@TempDir Path directory)
            throws IOException {
        Desired desired = configWithInheritedCheck("/".repeat(45_000));
        Path file = Files.writeString(directory.resolve("running.edn"), ConfigText.compact(desired));
        assertThatThrownBy(() -> ConfigFile.load(file)).hasMessageEndingWith("is larger than 8 MiB");
        assertThat(ConfigFile.loadWritten(file)).isEqualTo(desired);
    }

    @Test
    void the_heap_estimate_for_a_host_name_includes_every_proxy_that_uses_it() {
        String proxy =
                "{:name \"p%d\" :listen {:interfaces [\"eth0\"] :port %<d} :default-target {:host \"web\" :port 80}}";
        Desired desired = ConfigFile.parse("{:proxies " + ednVector(100, proxy::formatted) + "}", "weir.edn");
        HeapNeed.AddressRoom budget = HeapNeed.AddressRoom.of(desired, 64 * MIB);

        assertThat(budget.need("web", 1)).isZero();
        assertThat(budget.need("web", 10)).isBetween(MIB, budget.bytes());
        assertThat(budget.need("web", 256)).isGreaterThan(64 * MIB);
    }
}
