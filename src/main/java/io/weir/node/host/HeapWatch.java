package io.weir.node.host;

import io.weir.engine.Scheduler;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.time.Duration;

/**
 * Keeps the heap small by calling System.gc(). The serial collector would otherwise let the heap grow to its limit,
 * even with only 20 MB of live data. A collection takes under 100 ms. It delays no packets, because the kernel forwards
 * them.
 */
public final class HeapWatch {

    private static final long MIN_OLD_GENERATION_BYTES = 32L << 20;

    private long bytesAfterLastGc;

    private HeapWatch() {}

    public static void start(Scheduler scheduler) {
        HeapWatch watch = new HeapWatch();
        ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool ->
                        pool.getType() == MemoryType.HEAP && pool.getName().startsWith("Tenured"))
                .forEach(old -> scheduler.every("heap", Duration.ofSeconds(1), () -> watch.collectIfDue(old)));
    }

    private void collectIfDue(MemoryPoolMXBean old) {
        if (isDue(old.getUsage().getUsed(), bytesAfterLastGc)) {
            System.gc();
            bytesAfterLastGc = old.getUsage().getUsed();
        }
    }

    static boolean isDue(long used, long bytesAfterLastGc) {
        return used > MIN_OLD_GENERATION_BYTES && used > 2 * bytesAfterLastGc;
    }
}
