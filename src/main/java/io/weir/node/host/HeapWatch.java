package io.weir.node.host;

import io.weir.engine.Scheduler;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.time.Duration;

/**
 * Keeps the heap small by triggering garbage collections. The serial collector collects old objects only when the heap
 * is full, so a heap with 20 MB of live data would grow to its limit and stay there. A collection takes less than 100
 * ms, and does not delay packets, which are forwarded in the kernel.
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
