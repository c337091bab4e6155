package io.weir.linux;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Explains an EPERM error from bpf(2), depending on whether the calling thread has the necessary capabilities. */
public final class PermissionAdvice {

    static final String MISSING =
            "this requires CAP_BPF, CAP_NET_ADMIN and CAP_PERFMON, held on the host and not only within a container";

    static final String REFUSED =
            "the process has the required capabilities, but this kernel forbids it: its log (dmesg) may name a lockdown or a security"
                    + " module; allow the operation there, or in the container's seccomp profile";

    // The bit of each capability in a capability set; see capabilities(7).
    private static final long NET_ADMIN = 1L << 12;
    private static final long SYS_ADMIN = 1L << 21;
    private static final long PERFMON = 1L << 38;
    private static final long BPF = 1L << 39;

    /** The link target of /proc/PID/ns/user for a process in the host's user namespace (PROC_USER_INIT_INO). */
    private static final String HOST_USER_NAMESPACE = "user:[4026531837]";

    private PermissionAdvice() {}

    public static boolean hasCapabilities() {
        try {
            return hasCapabilities(
                    Files.readAllLines(Path.of("/proc/thread-self/status")),
                    Files.readSymbolicLink(Path.of("/proc/thread-self/ns/user")).toString());
        } catch (IOException unreadable) {
            return false;
        }
    }

    /** Whether the calling thread has CAP_BPF or CAP_SYS_ADMIN, which it needs to open BPF maps. */
    public static boolean mayReadMaps() {
        return (effective(KernelFile.lines("/proc/thread-self/status")) & (SYS_ADMIN | BPF)) != 0;
    }

    static String advice(boolean hasCapabilities) {
        return hasCapabilities ? REFUSED : MISSING;
    }

    /**
     * @param status the lines of /proc/PID/status
     * @param userNamespace the link target of /proc/PID/ns/user
     */
    static boolean hasCapabilities(List<String> status, String userNamespace) {
        long held = effective(status);
        // CAP_SYS_ADMIN includes CAP_BPF and CAP_PERFMON, which are newer.
        boolean hasAll = has(held, NET_ADMIN) && (has(held, SYS_ADMIN) || has(held, BPF | PERFMON));
        return hasAll && userNamespace.equals(HOST_USER_NAMESPACE);
    }

    private static long effective(List<String> status) {
        return status.stream()
                .filter(line -> line.startsWith("CapEff:"))
                .mapToLong(line -> Long.parseUnsignedLong(line.substring(7).strip(), 16))
                .findFirst()
                .orElse(0);
    }

    private static boolean has(long held, long required) {
        return (held & required) == required;
    }
}
