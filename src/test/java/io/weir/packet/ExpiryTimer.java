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
    static void pauseExpiry(PacketScript script, int seconds) {
        try (MappedArray settings =
                script.path().objects().map(MapShape.SETTINGS).map()) {
            long untilJiffies = script.path().tables().now() + (long) seconds * Setup.HZ;
            settings.writeInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset(), (int) untilJiffies);
        }
    }

    static void await(PacketScript script, BooleanSupplier condition) {
        assertThatCode(() -> Await.until("expiry has run", condition))
                .as(() -> "expiry ran " + sliceCount(script) + " times")
                .doesNotThrowAnyException();
    }

    /** Waits until the expiry timer has scanned the whole flow table. A scan already in progress does not count. */
    static void awaitFullScan(PacketScript script) {
        long rounds = readField(script, "rounds");
        await(script, () -> readField(script, "rounds") > rounds + 1);
    }

    static long sliceCount(PacketScript script) {
        return readField(script, "slices");
    }

    static long expiredCount(PacketScript script) {
        return readField(script, "expired");
    }

    private static long readField(PacketScript script, String field) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment expiry = script.path().tables().expiryState(arena);
            return NodeAbi.Expiry.LAYOUT.field(field).get(expiry);
        }
    }

    /** Lets time pass, and waits until the expiry timer has examined all flows. */
    static void scanAfter(PacketScript script, double seconds) {
        script.advanceTime(seconds);
        script.path().objects().startExpiry();
        awaitFullScan(script);
        script.path().invalidateCounters();
    }
}
