// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.List;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

class BenchTest {

    private static final Checkout REVISION = new Checkout(Path.of("revision"), "0123abcd");

    @Test
    void a_comparison_without_a_part_measures_the_data_path_and_the_control_plane() {
        assertThat(comparedParts("--long"))
                .isEqualTo(comparedParts("data-path", "control-plane"))
                .contains("data-path", "start", "targets", "connections");
    }

    @Test
    void a_comparison_measures_only_the_named_parts() {
        assertThat(comparedParts("start", "data-path")).containsExactly("data-path", "start");
        assertThat(comparedParts("http")).isEmpty();
    }

    @Test
    void rounds_are_refused_if_only_the_data_path_is_compared() {
        assertThatThrownBy(() -> Bench.comparedParts(REVISION, OptionalInt.of(5), new Options("data-path")))
                .isInstanceOf(Options.UsageException.class)
                .hasMessageContaining("--long");
    }

    private static List<String> comparedParts(String... arguments) {
        return Bench.comparedParts(REVISION, OptionalInt.empty(), new Options(arguments)).stream()
                .map(Part::name)
                .toList();
    }
}
