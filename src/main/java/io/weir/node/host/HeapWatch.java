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
                .forEach(oldGen -> scheduler.every("heap", Duration.ofSeconds(1), () -> watch.collectIfDue(oldGen)));
    }

    private void collectIfDue(MemoryPoolMXBean oldGen) {
        if (isDue(oldGen.getUsage().getUsed(), bytesAfterLastGc)) {
            System.gc();
            bytesAfterLastGc = oldGen.getUsage().getUsed();
        }
    }

    static boolean isDue(long usedBytes, long bytesAfterLastGc) {
        return usedBytes > MIN_OLD_GENERATION_BYTES && usedBytes > 2 * bytesAfterLastGc;
    }
}
