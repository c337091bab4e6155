// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.Sizes;
import io.weir.engine.image.Image;
import io.weir.linux.bpf.MappedArray;
import io.weir.testing.KernelTest;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

@KernelTest
class MemberListsTest {

    private static final Image.Slice TABLE = new Image.Slice(0, 257);

    @Test
    void targets_whose_slot_counts_differ_only_by_rounding_get_equal_weights() {
        try (BpfObjects objects = LoadedObjects.load(StubPrograms.files(), new Sizes(1), Map.of());
                MappedArray stored = objects.map(MapShape.MEMBERS).map();
                MemberLists lists =
                        new MemberLists(objects.map(MapShape.MEMBERS).map())) {
            lists.put(TABLE, slots(85, 85, 87), List.of(9));
            assertThat(read(stored)).containsExactly(3, 1, 1, 2, 3, 9, 85, 85, 87);

            lists.put(TABLE, slots(86, 85, 86), List.of(9));
            assertThat(read(stored)).containsExactly(3, 1, 1, 2, 3, 9, 0, 0, 0);
        }
    }

    /** Returns a table in which the targets 1, 2, and so on have these numbers of slots. */
    private static int[] slots(int... counts) {
        return IntStream.range(0, counts.length)
                .flatMap(i -> IntStream.generate(() -> i + 1).limit(counts[i]))
                .toArray();
    }

    private static int[] read(MappedArray stored) {
        return IntStream.range(0, 9).map(stored::readShort).toArray();
    }
}
