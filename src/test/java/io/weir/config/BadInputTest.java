package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.weir.model.HealthCheck;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/** Tests the error messages for mistakes in a configuration. The test cases are in {@code bad-input.txt}. */
final class BadInputTest {

    private static final String CHECK_TYPES = Stream.of(HealthCheck.Type.values())
            .map(type -> ":" + type.name().toLowerCase(Locale.ROOT))
            .collect(Collectors.joining(" or "));

    private record Scenario(String description, String config, List<String> errors) {
        static Scenario parse(String text) {
            int titleEnd = text.indexOf('\n');
            int separator = text.indexOf("--\n");
            return new Scenario(
                    text.substring(0, titleEnd),
                    text.substring(titleEnd + 1, separator),
                    text.substring(separator + 3)
                            .replace("CHECK_TYPES", CHECK_TYPES)
                            .lines()
                            .filter(line -> !line.isBlank())
                            .toList());
        }
    }

    @TestFactory
    Stream<DynamicTest> every_mistake_is_reported_with_its_path_and_line() {
        return Arrays.stream(TestFiles.resource("bad-input.txt").split("(?m)^## "))
                .skip(1)
                .map(Scenario::parse)
                .map(scenario -> DynamicTest.dynamicTest(scenario.description(), () -> {
                    ConfigException exception = catchThrowableOfType(
                            ConfigException.class, () -> ConfigFile.parse(scenario.config(), "config.edn"));
                    assertThat(exception).as("refused").isNotNull();
                    assertThat(exception.lines()).isEqualTo(scenario.errors());
                }));
    }
}
