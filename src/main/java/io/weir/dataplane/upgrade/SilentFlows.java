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
 * Reduces the number of flows before a migration to a smaller table, by making the expiry timer treat the table as
 * full. The timer then frees the records that it otherwise keeps: those of deleted flows and of timed-out idle flows.
 */
final class SilentFlows {

    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(20);
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private SilentFlows() {}

    /** Waits until at most {@code room} flows are left, the whole table was scanned, or 20 seconds have passed. */
    static void evict(Map<String, BpfMap> maps, int room) {
        Counters counters = new Counters(name -> Objects.requireNonNull(maps.get(name), name));
        try (SettingsTable settings = new SettingsTable(Objects.requireNonNull(maps.get(MapShape.SETTINGS)))) {
            int highWatermark = settings.highWatermark();
            settings.writeHighWatermark(0);
            Counters.Expiry before = counters.expiry();
            long until = System.nanoTime() + TIMEOUT_NANOS;
            Counters.Expiry now = before;
            while (now.flows() > room && now.rounds() - before.rounds() < 2 && System.nanoTime() < until) {
                LockSupport.parkNanos(PAUSE_NANOS);
                now = counters.expiry();
            }
            settings.writeHighWatermark(highWatermark);
        }
    }
}
