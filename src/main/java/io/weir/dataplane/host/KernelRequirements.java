package io.weir.dataplane.host;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.PermissionAdvice;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Explains why the kernel refused to load the data path.
 *
 * @param release the kernel version, for messages only; distributions backport features, so the version does not show
 *     which features exist
 * @param probe lists the missing kernel features, if probing is permitted
 */
public record KernelRequirements(String release, Supplier<Optional<List<KernelFeature>>> probe) {

    public static KernelRequirements ofThisHost() {
        return new KernelRequirements(System.getProperty("os.version", ""), KernelFeature::missing);
    }

    public Optional<String> explain(KernelException error) {
        if (!mayBeUnsupported(error)) {
            return Optional.empty();
        }
        // Probe the kernel's features only after a failure, so that a normal start does not wait for the probes.
        return probe.get().flatMap(this::describe).or(() -> refusedProgram(error));
    }

    public Optional<String> describe(List<KernelFeature> missing) {
        if (missing.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of("this kernel, " + release + ", lacks "
                + missing.stream().map(KernelFeature::description).collect(Collectors.joining(" and "))
                + (missing.contains(KernelFeature.JIT)
                        ? ": run 'sysctl net.core.bpf_jit_enable=1', or install a kernel with CONFIG_BPF_JIT"
                        : ": install a newer kernel; Linux 6.1 has all required features"));
    }

    /**
     * Returns an error message that blames the kernel for refusing a BPF program. Returns empty if this process lacks a
     * required Linux capability, because the missing capability may be the real cause.
     */
    private Optional<String> refusedProgram(KernelException error) {
        return error.program()
                .filter(_ -> PermissionAdvice.hasCapabilities())
                .map(program -> "this kernel, " + release + ", refuses the program " + program + " ("
                        + error.errorName()
                        + "): install a newer weir, or boot another kernel; Linux 6.1 and 6.12 are tested,"
                        + " but real-time kernels (PREEMPT_RT) are not supported");
    }

    private static boolean mayBeUnsupported(KernelException error) {
        return error.errno() != Errno.EPERM
                && switch (error.category()) {
                    case NO_MEMORY, BUSY, EXISTS -> false;
                    default -> true;
                };
    }
}
