// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.Clang;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests iterating over BPF maps, which are read in batches. The first batch holds 128 entries, and the second 4,096.
 * The tested map sizes are near these boundaries.
 */
@KernelTest
class MapWalkTest {

    private static final String SOURCE = """
            #include <linux/bpf.h>
            #include <bpf/bpf_helpers.h>

            #define MAP(name, map_type, key_bytes, flags) struct { \\
                __uint(type, map_type); __uint(key_size, key_bytes); __uint(value_size, 4); \\
                __uint(max_entries, 9000); __uint(map_flags, flags); \\
            } name SEC(".maps")

            MAP(hash, BPF_MAP_TYPE_HASH, 4, 0);
            MAP(trie, BPF_MAP_TYPE_LPM_TRIE, 8, BPF_F_NO_PREALLOC);
            MAP(array, BPF_MAP_TYPE_ARRAY, 4, 0);
            """;

    private static byte[] elf = {};

    @BeforeAll
    static void compile() {
        elf = Clang.compileBpf(SOURCE);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 127, 128, 129, 4223, 4224, 4225, 9000})
    void map_iteration_visits_each_entry_once_and_stops_when_the_visitor_returns_false(int entries) {
        try (BpfObject object = BpfObject.open("walk", elf)) {
            object.map("array").maxEntries(entries);
            object.load();
            for (String name : List.of("hash", "trie", "array")) {
                try (BpfMap map = object.map(name).loaded()) {
                    fill(map, entries);
                    List<Integer> keys = IntStream.range(0, entries).boxed().toList();
                    assertThat(sortedKeys(map)).as(name).isEqualTo(keys);
                    assertThat(countUpTo(map, 128)).as(name).isEqualTo(Math.min(entries, 128));
                }
            }
        }
    }

    private static void fill(BpfMap map, int entries) {
        try (Arena arena = Arena.ofConfined()) {
            for (int i = 0; i < entries; i++) {
                // The key of an LPM trie begins with the prefix length.
                int[] key = map.keySize() == 8 ? new int[] {32, i} : new int[] {i};
                map.update(arena.allocateFrom(JAVA_INT, key), arena.allocateFrom(JAVA_INT, ~i));
            }
        }
    }

    private static int countUpTo(BpfMap map, int limit) {
        int[] count = {0};
        try (MapSlices slices = map.slices(limit)) {
            slices.walk((_, _) -> ++count[0] < limit);
        }
        return count[0];
    }

    private static List<Integer> sortedKeys(BpfMap map) {
        List<Integer> keys = new ArrayList<>();
        map.forEach((key, value) -> {
            keys.add(key.get(JAVA_INT, key.byteSize() - Integer.BYTES));
            assertThat(value.get(JAVA_INT, 0)).isEqualTo(~keys.getLast());
        });
        return keys.stream().sorted().toList();
    }
}
