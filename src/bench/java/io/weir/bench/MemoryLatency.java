// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;

/**
 * The latency of one read from main memory. Benchmarks use it as a unit of time.
 *
 * @param hugePages whether huge pages were used; without them, the latency can double
 */
record MemoryLatency(double nanos, boolean hugePages) {

    private static final int LINE_BYTES = 64;

    /** The number of cache lines in the test buffer. They make up 256 MB, far more than the CPU caches hold. */
    private static final int LINES = 1 << 22;

    private static final int HUGE_PAGE_BYTES = 2 << 20;

    /**
     * The madvise(2) request that converts memory to huge pages at once (Linux 6.1+). It works even if transparent huge
     * pages are disabled.
     */
    private static final int MADV_COLLAPSE = 25;

    private static final NativeFunction MADVISE =
            NativeFunction.libc("madvise", JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);

    private static final int READS = 100_000;
    private static final int ROUNDS = 9;

    /**
     * Measures the memory access time, as a baseline for a benchmark. Call this right after that benchmark, because the
     * speed of a shared machine varies over time.
     */
    static MemoryLatency measure() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment memory = arena.allocate((long) LINES * LINE_BYTES, HUGE_PAGE_BYTES);
            for (long line = 0; line < LINES; line++) {
                long next = successor(line);
                memory.set(JAVA_LONG, line * LINE_BYTES, next * LINE_BYTES);
            }
            boolean hugePages = MADVISE.callErrno(memory, memory.byteSize(), MADV_COLLAPSE) == 0;
            return new MemoryLatency(nanosPerRead(memory), hugePages);
        }
    }

    /** Returns the next line in a pseudo-random order, to defeat CPU prefetching. */
    private static int successor(long number) {
        return (int) ((number * 1_664_525 + 1_013_904_223) % LINES);
    }

    private static double nanosPerRead(MemorySegment memory) {
        double[] nanos = new double[ROUNDS];
        ThreadMXBean threads = ManagementFactory.getThreadMXBean();
        long offset = 0;
        for (int round = 0; round < ROUNDS; round++) {
            // Use CPU time, so that other processes do not inflate the result.
            long start = threads.getCurrentThreadCpuTime();
            offset = chasePointers(memory, offset);
            nanos[round] = (double) (threads.getCurrentThreadCpuTime() - start) / READS;
        }
        // Use the fastest round. The first rounds are slower, because the JIT compiler has not run yet.
        return new Samples(nanos).min();
    }

    private static long chasePointers(MemorySegment memory, long startOffset) {
        long offset = startOffset;
        for (int read = 0; read < READS; read++) {
            offset = memory.get(JAVA_LONG, offset);
        }
        return offset;
    }

    /** Creates a performance goal: {@code measuredNanos} must not exceed {@code accesses} times the memory latency. */
    Goal atMost(String label, double measuredNanos, double accesses) {
        String access = Numbers.format(nanos) + (hugePages ? " ns" : " ns, without huge pages");
        return Goal.atMost(label + " / memory access (" + access + ")", measuredNanos / nanos, accesses);
    }

    /** Like {@link #atMost}, for a time in milliseconds. */
    Goal millisAtMost(String label, double measuredMillis, double accesses) {
        return atMost(label, 1e6 * measuredMillis, accesses);
    }
}
