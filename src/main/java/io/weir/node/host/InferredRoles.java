package io.weir.node.host;

import io.weir.linux.KernelFile;
import io.weir.linux.files.Trust;
import io.weir.node.vip.KeepalivedFile;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole.Told;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Infers this host's VRRP roles when Weir lacks permission to read keepalived's notify FIFO. Needs no privileges.
 *
 * <p>keepalived.conf lists the addresses of each VRRP instance. If this host has one of them, its role is MASTER.
 * Otherwise the role is reported as BACKUP, although it could also be FAULT.
 */
public final class InferredRoles implements VipWatch.Inference {

    @Override
    public Optional<Map<String, Told>> roles(Path fifo) {
        if (!HeldVips.hasVrrpSocket()) {
            return Optional.empty();
        }
        HostAddresses host = HostAddresses.read();
        Map<String, Told> roles = new TreeMap<>();
        findConfig(fifo).map(KeepalivedFile::instances).orElse(Map.of()).forEach((address, instance) -> {
            boolean isMaster = host.has(address) || roles.get(instance) == Told.MASTER;
            roles.put(instance, isMaster ? Told.MASTER : Told.BACKUP);
        });
        return Optional.of(roles);
    }

    /**
     * Finds keepalived's configuration file by reading the command line of the keepalived process. Falls back to the
     * default path, as /proc may hide that process.
     */
    private static Optional<KeepalivedFile> findConfig(Path fifo) {
        Stream<Path> configPaths = ProcessHandle.allProcesses()
                .flatMap(process -> keepalivedCommandLine(process.pid()))
                .map(KeepalivedFile::configPath);
        return Stream.concat(configPaths, Stream.of(KeepalivedFile.DEFAULT_PATH))
                .distinct()
                .filter(Files::isRegularFile)
                .flatMap(InferredRoles::read)
                .filter(file -> file.fifos().contains(fifo))
                .findFirst();
    }

    private static Stream<List<String>> keepalivedCommandLine(long pid) {
        List<String> argv = List.of(KernelFile.text("/proc/" + pid + "/cmdline").split("\0", -1));
        return argv.getFirst().matches("(.*/)?keepalived") && Trust.isTrustedProcess(pid)
                ? Stream.of(argv)
                : Stream.empty();
    }

    private static Stream<KeepalivedFile> read(Path path) {
        try {
            return Stream.of(new KeepalivedFile(path));
        } catch (UncheckedIOException unreadable) { // a file with a password is often readable only by root
            return Stream.empty();
        }
    }
}
