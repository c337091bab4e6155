package io.weir.dataplane.host;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.PermissionAdvice;
import java.util.Optional;

/**
 * Explains why a kernel refused the data path. A kernel is never rejected just for its version, because some
 * distributions backport features.
 *
 * @param architecture the architecture as Java names it: {@code amd64} or {@code aarch64}
 */
public record KernelRequirements(KernelVersion version, String architecture) {

    private static final KernelVersion OLDEST = new KernelVersion(5, 15);

    /** The first arm64 kernel whose JIT supports atomic compare-and-exchange, which Weir's programs need. */
    private static final KernelVersion OLDEST_ARM64 = new KernelVersion(5, 18);

    /** The end of the verifier's error message when a program uses a BPF timer and the JIT is off. */
    private static final String INTERPRETED = "not allowed in non-JITed programs";

    public static KernelRequirements ofThisHost() {
        return new KernelRequirements(KernelVersion.running(), System.getProperty("os.arch", ""));
    }

    /** If a missing kernel feature caused the error, returns a message that names the feature and a remedy. */
    public Optional<String> unmet(KernelException refused) {
        if (!isAboutTheKernel(refused)) {
            return Optional.empty();
        }
        return tooOld().or(() -> refused.log().contains(INTERPRETED)
                ? Optional.of("this kernel's BPF JIT is off: run 'sysctl net.core.bpf_jit_enable=1'")
                : refusedProgram(refused));
    }

    /** Returns an error message if the kernel rejected a BPF program, unless a missing capability may be the cause. */
    private Optional<String> refusedProgram(KernelException refused) {
        return refused.program()
                .filter(_ -> PermissionAdvice.hasCapabilities())
                .map(program -> "this kernel, " + version + ", refuses the program " + program + " ("
                        + refused.errorName()
                        + "): install a newer weir, or boot another kernel; Linux 6.1 and 6.12 are tested");
    }

    /** If the kernel is older than required, returns the missing feature and a remedy. */
    public Optional<String> tooOld() {
        if (architecture.equals("aarch64") && isOlderThan(OLDEST_ARM64)) {
            return Optional.of("this arm64 kernel, " + version
                    + ", has no compare-and-exchange in its BPF JIT: install Linux " + OLDEST_ARM64 + " or newer");
        }
        if (isOlderThan(OLDEST)) {
            return Optional.of(
                    "this kernel, " + version + ", lacks what weir needs: install Linux " + OLDEST + " or newer");
        }
        return Optional.empty();
    }

    /** Whether an old kernel may have caused the error. False for errors about privileges, memory or conflicts. */
    private static boolean isAboutTheKernel(KernelException refused) {
        return refused.errno() != Errno.EPERM
                && switch (refused.category()) {
                    case NO_MEMORY, BUSY, EXISTS -> false;
                    default -> true;
                };
    }

    private boolean isOlderThan(KernelVersion wanted) {
        return !version.atLeast(wanted.major(), wanted.minor());
    }
}
