package io.weir.engine.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SharedMapTest {

    private final Random random = new Random(4099);

    /** This test also checks that editing a {@link SharedMap} returns a copy and leaves the original unchanged. */
    @Test
    void a_shared_map_has_the_same_entries_as_a_plain_map_after_the_same_edits() {
        SharedMap<Integer, String> shared = SharedMap.empty();
        Map<Integer, String> plain = new HashMap<>();
        for (int round = 0; round < 200; round++) {
            SharedMap<Integer, String> before = shared;
            Map<Integer, String> plainBefore = Map.copyOf(plain);
            shared = editRandomly(shared, plain);

            assertThat(shared).isEqualTo(plain).hasSameSizeAs(plain);
            assertThat(before).isEqualTo(plainBefore);
        }
    }

    @Test
    void the_difference_of_two_maps_contains_every_changed_entry() {
        SharedMap<Integer, String> before = SharedMap.empty();
        for (int round = 0; round < 200; round++) {
            SharedMap<Integer, String> after = editRandomly(before, new HashMap<>());
            Map<Integer, String> difference = SharedMap.mayDiffer(after, before);
            for (Map.Entry<Integer, String> entry : after.entrySet()) {
                if (!entry.getValue().equals(before.get(entry.getKey()))) {
                    assertThat(difference).contains(entry);
                }
            }
            before = after;
        }
    }

    @Test
    void an_edit_without_changes_returns_the_original() {
        SharedMap<Integer, String> before = SharedMap.copyOf(Map.of(1, "one", 2, "two"));
        SharedMap.Edit<Integer, String> edit = before.edit();
        edit.put(1, "one");
        edit.remove(3);

        assertThat(edit.build()).isSameAs(before);
        assertThat(SharedMap.mayDiffer(before, before)).isEmpty();
    }

    @Test
    void changing_one_entry_copies_less_than_one_percent_of_a_large_map() {
        Map<Integer, String> entries = new HashMap<>();
        for (int i = 0; i < 10_000; i++) {
            entries.put(i, "same");
        }
        SharedMap<Integer, String> before = SharedMap.copyOf(entries);
        SharedMap.Edit<Integer, String> edit = before.edit();
        edit.put(77, "other");

        assertThat(SharedMap.mayDiffer(edit.build(), before))
                .containsEntry(77, "other")
                .hasSizeLessThan(100);
    }

    private SharedMap<Integer, String> editRandomly(SharedMap<Integer, String> before, Map<Integer, String> plain) {
        SharedMap.Edit<Integer, String> edit = before.edit();
        for (int i = random.nextInt(8); i >= 0; i--) {
            int key = random.nextInt(3_000);
            if (random.nextBoolean()) {
                String value = "value " + random.nextInt(3);
                edit.put(key, value);
                plain.put(key, value);
            } else {
                edit.remove(key);
                plain.remove(key);
            }
        }
        return edit.build();
    }
}
