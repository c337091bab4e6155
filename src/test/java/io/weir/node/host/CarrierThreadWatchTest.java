package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Scheduler;
import io.weir.testing.Run;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import jdk.management.VirtualThreadSchedulerMXBean;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CarrierThreadWatchTest {

    @ParameterizedTest
    @ValueSource(ints = {2, 20})
    void a_virtual_thread_still_runs_when_a_class_initializer_blocks_all_carrier_threads(int waiters) {
        String output = Run.command(
                "timeout",
                "60",
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-Djdk.virtualThreadScheduler.parallelism=2",
                "-cp",
                System.getProperty("java.class.path"),
                Deadlock.class.getName(),
                String.valueOf(waiters));

        assertThat(output).contains(waiters + " threads ended, and the parallelism is 2 again");
    }

    /** The deadlock scenario. It runs in a separate JVM, because the deadlock stops all virtual threads. */
    static final class Deadlock {
        static final Semaphore INITIALIZE = new Semaphore(0);

        public static void main(String[] arguments) throws InterruptedException {
            CarrierThreadWatch.start(new Scheduler());
            Semaphore started = new Semaphore(0);
            List<Thread> waiters = Stream.generate(() -> Thread.startVirtualThread(() -> {
                        started.release();
                        BlockedClass.use();
                    }))
                    .limit(Integer.parseInt(arguments[0]))
                    .toList();
            started.acquire(2);
            Thread.startVirtualThread(INITIALIZE::release);
            for (Thread waiter : waiters) {
                waiter.join();
            }
            var carriers = ManagementFactory.getPlatformMXBean(VirtualThreadSchedulerMXBean.class);
            while (carriers.getParallelism() != 2) {
                Thread.yield();
            }
            System.out.println(waiters.size() + " threads ended, and the parallelism is 2 again");
        }
    }

    static final class BlockedClass {
        static {
            Deadlock.INITIALIZE.acquireUninterruptibly();
        }

        static void use() {}
    }
}
