// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThatCode;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.lab.Await;
import io.weir.linux.bpf.MappedArray;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.function.BooleanSupplier;

/** Pauses and observes the BPF timer that removes expired flows. */
final class ExpiryTimer {

    private ExpiryTimer() {}

    /** Pauses expiry for the given number of seconds. */
    static void rest(Story story, int seconds) {
        try (MappedArray settings =
                story.path().objects().map(MapShape.SETTINGS).map()) {
            long until = story.path().tables().now() + (long) seconds * Setup.HZ;
            settings.writeInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset(), (int) until);
        }
    }

    static void await(Story story, BooleanSupplier condition) {
        assertThatCode(() -> Await.until("expiry has run", condition))
                .as(() -> "expiry ran " + slices(story) + " times")
                .doesNotThrowAnyException();
    }

    /** Waits until expiry has scanned all flows once more. */
    static void passAll(Story story) {
        long rounds = state(story, "rounds");
        await(story, () -> state(story, "rounds") > rounds + 1);
    }

    static long slices(Story story) {
        return state(story, "slices");
    }

    static long expired(Story story) {
        return state(story, "expired");
    }

    private static long state(Story story, String field) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment expiry = story.path().tables().expiry(arena);
            return NodeAbi.Expiry.LAYOUT.field(field).get(expiry);
        }
    }
}
