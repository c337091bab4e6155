package io.weir.node.host;

import io.weir.engine.Scheduler;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import jdk.management.VirtualThreadSchedulerMXBean;

/**
 * Breaks deadlocks of virtual threads by adding carrier threads. A virtual thread that loads or initializes a class is
 * pinned to its carrier (JEP 491), even while it waits for a lock. Once all carriers are pinned like this, the virtual
 * thread that should get the lock next cannot run, so all virtual threads hang. With two CPUs, three health checks are
 * enough to cause this.
 *
 * <p>This class logs nothing and uses only JDK classes, because the deadlock can involve the lock of a jar file.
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

    /** Call this before the first virtual thread starts. */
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
        // Raising the parallelism does not start a carrier thread: the JDK waits until the scheduler's queue is full.
        // So fill the queue with empty tasks.
        for (int i = 0;
                i < MAX_WAKEUPS && carriers.getPoolSize() == size && carriers.getMountedVirtualThreadCount() == busy;
                i++) {
            Thread.startVirtualThread(emptyTask);
        }
    }
}
