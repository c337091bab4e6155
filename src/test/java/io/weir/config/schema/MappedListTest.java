// SPDX-License-Identifier: Apache-2.0
package io.weir.config.schema;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.keys.GroupKind;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.MappedList;
import io.weir.model.Target;
import io.weir.model.TargetOptions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class MappedListTest {

    private static final Kind<List<Integer>> PORTS = Kind.vectorOf(Kind.PORT, "");

    private static List<?> write(Kind<List<Integer>> kind, Integer... values) {
        return (List<?>) kind.write(List.of(values));
    }

    @Test
    void mapped_lists_compare_items_by_source_value_and_mapping_function() {
        List<?> ports = write(PORTS, 80, 443);

        assertThat(MappedList.haveSameItem(ports, write(PORTS, 80, 8443), 0)).isTrue();
        assertThat(MappedList.haveSameItem(ports, write(PORTS, 80, 8443), 1)).isFalse();
        assertThat(MappedList.haveSameItem(ports, write(PORTS, 80), 1)).isFalse();
        assertThat(MappedList.haveSameItem(ports, MappedList.of(List.of(80), port -> -port), 0))
                .isFalse();
    }

    @Test
    void a_target_counts_as_changed_when_only_its_options_change() {
        Target first = Target.of(Endpoint.parse("10.0.0.1:80"), 100);
        Target second = Target.of(Endpoint.parse("10.0.0.2:80"), 100);
        List<Target> targets = List.of(first, second);
        TargetOptions backup = new TargetOptions(Optional.empty(), true, 0);
        List<?> before = GroupKind.ANY.write(new Group(targets));
        List<?> after = GroupKind.ANY.write(new Group(targets, Map.of(second.destination(), backup)));

        assertThat(MappedList.haveSameItem(before, after, 0)).isTrue();
        assertThat(MappedList.haveSameItem(before, after, 1)).isFalse();
    }
}
