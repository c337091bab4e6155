package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

final class Privileges {

    private static final Path PROC_STATUS = Path.of("/proc/self/status");

    /** Capabilities with their bits in capabilities(7). */
    enum Capability {
        CAP_NET_ADMIN(12),
        CAP_SYS_ADMIN(21),
        CAP_PERFMON(38),
        CAP_BPF(39);

        private final int bit;

        Capability(int bit) {
            this.bit = bit;
        }

        private boolean isIn(long set) {
            return (set >>> bit & 1) == 1;
        }
    }

    private Privileges() {}

    static void require(String command, Capability... extra) {
        try {
            missing(Files.readAllLines(PROC_STATUS), extra).ifPresent(problem -> {
                throw new CommandFailure(ExitCode.UNSUPPORTED, command + ": " + problem);
            });
        } catch (IOException e) {
            throw new CommandFailure(ExitCode.UNSUPPORTED, "cannot read " + PROC_STATUS + ": mount /proc", e);
        }
    }

    /** @param status the lines of /proc/PID/status (proc(5)) */
    static Optional<String> missing(List<String> status, Capability... extra) {
        long effective = capabilitySet(status, "CapEff:");
        List<Capability> missing = new ArrayList<>(List.of(Capability.CAP_NET_ADMIN));
        if (!Capability.CAP_SYS_ADMIN.isIn(effective)) { // CAP_SYS_ADMIN implies CAP_BPF and CAP_PERFMON
            missing.addAll(List.of(Capability.CAP_BPF, Capability.CAP_PERFMON));
        }
        missing.addAll(List.of(extra));
        missing.removeIf(capability -> capability.isIn(effective));
        if (missing.isEmpty()) {
            return Optional.empty();
        }
        long bounding = capabilitySet(status, "CapBnd:");
        String names = missing.stream().map(Enum::name).collect(Collectors.joining(" and "));
        if (missing.stream().anyMatch(capability -> !capability.isIn(bounding))) {
            return Optional.of(names + " missing, even for root: allow it in the container or the systemd unit"
                    + " (--cap-add, CapabilityBoundingSet=)");
        }
        return Optional.of(names
                + (isRoot(status)
                        ? " missing, which this root process has dropped: start it with these capabilities"
                        : " missing: run it with sudo, or grant it in the systemd unit (AmbientCapabilities=)"));
    }

    private static long capabilitySet(List<String> status, String name) {
        return Long.parseUnsignedLong(value(status, name).orElse("0"), 16);
    }

    /** The effective UID is the second number of the "Uid:" line. */
    private static boolean isRoot(List<String> status) {
        return value(status, "Uid:").orElse("").matches("\\d+\\s+0\\s.*");
    }

    private static Optional<String> value(List<String> status, String name) {
        return status.stream()
                .filter(line -> line.startsWith(name))
                .map(line -> line.substring(name.length()).strip())
                .findFirst();
    }
}
