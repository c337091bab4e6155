package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.linux.bpf.BpfMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Flows that are only remembered because there was room: silent ones, and those that an operator has ended. When the new
 * table has less room, expiry removes them from the earlier one, as it does when that fills.
 */
final class SilentFlows {

    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(20);
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private SilentFlows() {}

    /** Returns when no more flows are left than that, or when expiry has passed all of them. */
    static void leave(Map<String, BpfMap> maps, int room) {
        Counters counters = new Counters(name -> Objects.requireNonNull(maps.get(name), name));
        try (SettingsTable settings = new SettingsTable(Objects.requireNonNull(maps.get(MapShape.SETTINGS)))) {
            int highWatermark = settings.highWatermark();
            settings.writeHighWatermark(0);
            Counters.Expiry before = counters.expiry();
            long until = System.nanoTime() + PATIENCE_NANOS;
            Counters.Expiry now = before;
            while (now.flows() > room && now.rounds() - before.rounds() < 2 && System.nanoTime() < until) {
                LockSupport.parkNanos(PAUSE_NANOS);
                now = counters.expiry();
            }
            settings.writeHighWatermark(highWatermark);
        }
    }
}
