package io.weir.node.host;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the heap small by starting garbage collections. The serial collector collects old objects only when the heap is
 * full, so a heap with 20 MB in use would grow to its limit and stay there. A collection takes less than a tenth of a
 * second, and packets do not wait for it.
 */
public final class HeapWatch implements AutoCloseable {

    /** A heap with less old objects is never collected. */
    private static final long MIN_BYTES = 32L << 20;

    private static final long POLL_SECONDS = 1;

    private final Thread thread;

    private HeapWatch(Thread thread) {
        this.thread = thread;
    }

    /** Watches the old generation, if the collector has one. */
    public static HeapWatch start() {
        Optional<MemoryPoolMXBean> old = ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool ->
                        pool.getType() == MemoryType.HEAP && pool.getName().startsWith("Tenured"))
                .findFirst();
        return new HeapWatch(Thread.ofVirtual().name("heap-watch").start(() -> old.ifPresent(HeapWatch::watch)));
    }

    private static void watch(MemoryPoolMXBean old) {
        long left = 0;
        try {
            while (true) {
                TimeUnit.SECONDS.sleep(POLL_SECONDS);
                if (isDue(old.getUsage().getUsed(), left)) {
                    System.gc();
                    left = old.getUsage().getUsed();
                }
            }
        } catch (InterruptedException closed) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Whether at least half of the old generation may be garbage.
     *
     * @param used bytes in use now
     * @param left bytes in use after the last collection
     */
    static boolean isDue(long used, long left) {
        return used > MIN_BYTES && used > 2 * left;
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
