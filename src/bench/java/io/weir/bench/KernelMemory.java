package io.weir.bench;

import io.weir.linux.bpf.BpfMap;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Measures the kernel memory that a BPF map uses, in megabytes. */
final class KernelMemory {

    private static final String MEMLOCK_PREFIX = "memlock:";

    private KernelMemory() {}

    static double megabytes(BpfMap map) throws IOException {
        return Files.readAllLines(Path.of("/proc/self/fdinfo", Integer.toString(map.descriptor()))).stream()
                .filter(line -> line.startsWith(MEMLOCK_PREFIX))
                .mapToDouble(line -> Double.parseDouble(
                                line.substring(MEMLOCK_PREFIX.length()).strip())
                        / (1 << 20))
                .sum();
    }
}
