package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.edn.Edn;
import io.weir.config.schema.Keyword;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.testing.Seed;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

final class ConfigPartsTest {

    private static final Map<String, Object> TARGET = Map.of("ip", "10.0.0.1", "port", 80);
    private static final Map<String, Object> LISTEN = Map.of("interfaces", List.of("eth0"), "port", 80);
    private static final Proxy PORT_80_PROXY =
            ConfigParts.proxy(Map.of("name", "web", "listen", LISTEN, "default-target", TARGET), Settings.DEFAULT);

    @Test
    void a_configuration_round_trips_through_its_json_form() {
        Seed.runCases(200, random -> {
            var desired = new RandomConfig(random.nextLong()).desired();
            Edn document = ConfigParts.edn(toJson(ConfigTree.of(desired)));
            assertThat(ConfigFile.read(document, "").desired()).isEqualTo(desired);
        });
    }

    /** Converts a tree to the form that the JSON parser produces. */
    private static Object toJson(Object tree) {
        return switch (tree) {
            case Keyword keyword -> keyword.name();
            case Map<?, ?> map -> {
                Map<String, Object> result = new LinkedHashMap<>();
                map.forEach((key, value) -> result.put(String.valueOf(key), toJson(value)));
                yield result;
            }
            case List<?> list -> list.stream().map(ConfigPartsTest::toJson).toList();
            case Optional<?> optional when optional.isPresent() -> toJson(optional.get());
            default -> tree;
        };
    }

    @Test
    void an_error_in_a_configuration_fragment_has_a_path_relative_to_that_fragment() {
        Proxy proxy =
                ConfigParts.proxy(Map.of("name", "web", "listen", LISTEN, "default-target", TARGET), Settings.DEFAULT);
        assertThat(proxy.defaultGroup()).isEqualTo(ConfigParts.group(TARGET, Settings.DEFAULT, proxy));

        assertThatThrownBy(() -> ConfigParts.group(
                        List.of(Map.of("ip", "10.0.0.1", "port", 80, "weight", 10), Map.of("ip", "x", "port", 0)),
                        Settings.DEFAULT,
                        PORT_80_PROXY))
                .isInstanceOfSatisfying(
                        ConfigException.class,
                        e -> assertThat(e.errors())
                                .extracting(ConfigError::path)
                                .containsExactlyInAnyOrder("[1].port", "[1].ip", "[1].weight"));
    }

    @Test
    void a_duplicate_target_in_json_is_reported_with_its_json_path() {
        Map<String, Object> target = Map.of("ip", "10.0.0.1", "port", 80, "weight", 50);
        assertThatThrownBy(() -> ConfigParts.group(List.of(target, target), Settings.DEFAULT, PORT_80_PROXY))
                .hasMessage("[1]: 10.0.0.1:80 is in this group twice, first as [0]");
    }
}
