// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.NativeFunction;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.Arrays;
import java.util.Random;

/**
 * The latency of one read from main memory, measured by pointer chasing. No lookup in a large table can be faster, so
 * benchmarks use this latency as their default baseline.
 *
 * @param hugePages whether the measurement used huge pages. Without them, page table walks can double the latency in a
 *     virtual machine. The baseline is then too slow, and Weir looks too good in comparison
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
                long next = successor(line, LINES);
                memory.set(JAVA_LONG, line * LINE_BYTES, next * LINE_BYTES);
            }
            boolean hugePages = MADVISE.callErrno(memory, memory.byteSize(), MADV_COLLAPSE) == 0;
            return new MemoryLatency(nanosPerRead(memory), hugePages);
        }
    }

    /**
     * Measures the latency of one read from a BPF array, in nanoseconds. This includes TLB misses, because BPF maps do
     * not use huge pages.
     *
     * @param records the number of simulated flow records, which must be a power of two. Each is one cache line
     */
    static double bpfArrayReadNanos(int bytes, int records) {
        int spacing = bytes / LINE_BYTES / records;
        Random random = new Random(1);
        long[] offsets = new long[records];
        Arrays.setAll(offsets, n -> n == 0 ? 0 : ((long) n * spacing + random.nextInt(spacing)) * LINE_BYTES);
        try (BpfMap map = BpfMap.innerArray("latency", LINE_BYTES, bytes / LINE_BYTES);
                MappedArray array = map.map()) {
            MemorySegment memory = array.values(array.entries());
            for (int n = 0; n < records; n++) {
                memory.set(JAVA_LONG, offsets[n], offsets[successor(n, records)]);
            }
            return nanosPerRead(memory);
        }
    }

    /**
     * Links {@code count} numbers into one pseudo-random cycle, so that the CPU cannot prefetch the next cache line.
     * This linear congruential generator visits every number if {@code count} is a power of two.
     */
    private static int successor(long number, int count) {
        return (int) ((number * 1_664_525 + 1_013_904_223) % count);
    }

    private static double nanosPerRead(MemorySegment memory) {
        double[] nanos = new double[ROUNDS];
        ThreadMXBean threads = ManagementFactory.getThreadMXBean();
        long offset = 0;
        for (int round = 0; round < ROUNDS; round++) {
            // Measure CPU time, because other processes would inflate the elapsed time. Some performance goals are
            // multiples of this measurement, so an inflated value would make them too easy to meet.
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
