package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.TestRun;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests two CPUs that use the same rate limit concurrently while the kernel's clock advances. */
@KernelTest
class LimitRaceTest extends PacketNamespaceTest {

    private static final int BURST = 100;
    private static final int CONNECTIONS = 1000;
    private static final int REPEATS = 200;
    private static final int ONE_PER_JIFFY = Setup.HZ;
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final AtomicInteger opened = new AtomicInteger();

    @Test
    void two_CPUs_together_stay_within_one_shared_rate_limit() {
        namespace.inside(() -> {
            try (DataPath path = new DataPath(namespace, Row.DEFAULT_CAPACITY);
                    ExecutorService executor = Executors.newSingleThreadExecutor()) {
                path.install(Setup.defaults().withLimits(RateLimitRows.perSourceLimit(ONE_PER_JIFFY, BURST)));
                BpfProgram program = path.objects().program(BpfObjects.INGRESS);
                long startJiffies = path.tables().jiffies();
                Future<?> otherSender = executor.submit(() -> flood(program, 10_000));
                flood(program, 20_000);
                otherSender.get();
                assertThat(opened.longValue())
                        .isLessThanOrEqualTo(BURST + path.tables().jiffies() - startJiffies);
            }
            return null;
        });
    }

    /** Sends one SYN from each port in turn. Each SYN is repeated until it passes the rate limit. */
    private void flood(BpfProgram program, int firstPort) {
        int ifindex = namespace.index(Side.CLIENTS);
        for (int port = firstPort; opened.get() < CONNECTIONS; port++) {
            Transport.Tcp syn = new Transport.Tcp(port, Role.VIP.port(), Transport.SYN, 1, 0, new byte[0], new byte[0]);
            byte[] frame = Packet.between(Family.V4, Role.CLIENT, Role.VIP, syn).frame();
            long deadline = System.nanoTime() + TIMEOUT.toNanos();
            TestRun singleRun = TestRun.skb(frame, ifindex, ifindex);
            // The two CPUs can race on the rate limit only if the clock ticks while both are in the BPF program. To
            // make that likely, run the program many times per system call.
            TestRun repeatedRun =
                    new TestRun(frame, singleRun.context(), singleRun.outputBytes(), REPEATS, singleRun.flags());
            while (Arrays.equals(repeatedRun.run(program).packet(), frame)) {
                if (System.nanoTime() - deadline > 0) {
                    throw new AssertionError("the SYN of port " + port + " is never let through");
                }
            }
            opened.incrementAndGet();
        }
    }
}
