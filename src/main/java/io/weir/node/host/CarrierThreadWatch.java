package io.weir.node.host;

import io.weir.engine.Scheduler;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import jdk.management.VirtualThreadSchedulerMXBean;

/**
 * A watchdog that adds carrier threads when virtual threads stall. They stall if every carrier is stuck in class
 * loading (JEP 491). With two CPUs, three health checks are enough to cause a stall.
 *
 * <p>The watchdog must not get stuck the same way, so it uses no libraries, not even for logging. Loading a library
 * class could block on the lock of a jar file.
 */
public final class CarrierThreadWatch {

    private static final Duration INTERVAL = Duration.ofMillis(500);
    private static final Duration STALL_TIMEOUT = Duration.ofMillis(250);

    /** This limit is high because each of the concurrent health checks may block one carrier thread. */
    private static final int MAX_CARRIERS = 8192;

    private static final int MAX_WAKEUPS = 4096;

    private final VirtualThreadSchedulerMXBean carriers =
            ManagementFactory.getPlatformMXBean(VirtualThreadSchedulerMXBean.class);
    private final int normalParallelism = carriers.getParallelism();
    private final Runnable emptyTask = () -> {};

    private CarrierThreadWatch() {}

    /** Starts the watchdog for stalled virtual threads. Call this before the first virtual thread starts. */
    public static void start(Scheduler scheduler) {
        scheduler.loop("carriers", new CarrierThreadWatch()::check);
    }

    private void check() throws InterruptedException {
        if (carriers.getMountedVirtualThreadCount() >= normalParallelism
                && !Thread.startVirtualThread(emptyTask).join(STALL_TIMEOUT)) {
            addCarriers();
            return;
        }
        if (carriers.getParallelism() != normalParallelism && carriers.getQueuedVirtualThreadCount() == 0) {
            carriers.setParallelism(normalParallelism);
        }
        Thread.sleep(INTERVAL);
    }

    private void addCarriers() {
        int size = carriers.getPoolSize();
        int busy = carriers.getMountedVirtualThreadCount();
        // Add carrier threads only if all are busy. If one is free, the stall was a lack of CPU time, not a deadlock.
        if (busy < normalParallelism || busy >= MAX_CARRIERS) {
            return;
        }
        carriers.setParallelism(Math.min(4 * busy, MAX_CARRIERS));
        // setParallelism() alone starts no threads. Submit dummy tasks until a new carrier starts.
        for (int i = 0;
                i < MAX_WAKEUPS && carriers.getPoolSize() == size && carriers.getMountedVirtualThreadCount() == busy;
                i++) {
            Thread.startVirtualThread(emptyTask);
        }
    }
}
