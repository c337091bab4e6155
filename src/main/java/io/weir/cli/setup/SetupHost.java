package io.weir.cli.setup;

import io.weir.cli.CommandFailure;
import io.weir.cli.ProcessOutput;
import io.weir.config.setup.Network;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.KernelFile;
import io.weir.linux.files.OwnFiles;
import io.weir.linux.net.Neighbours;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.Reachability;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.LoggerFactory;

/** This host's network and files, for {@code weir setup}. */
public final class SetupHost implements Network {

    static final String SERVICE_GROUP = "weir";

    /** Long enough for two ARP or neighbour discovery requests, which the kernel sends a second apart. */
    private static final Duration NEIGHBOUR_TIMEOUT = Duration.ofMillis(1500);

    @Override
    public String hostName() {
        String name = KernelFile.text("/proc/sys/kernel/hostname");
        return name.isEmpty() ? "weir" : name;
    }

    @Override
    public boolean isVirtualMachine() {
        return run(List.of("systemd-detect-virt", "--quiet", "--vm")).isEmpty();
    }

    @Override
    public List<IfAddress> addresses() {
        return HostAddresses.assigned().stream()
                .filter(local ->
                        !local.address().isLoopback() && !local.address().isLinkLocal())
                .toList();
    }

    @Override
    public Optional<String> interfaceTo(IpAddress address) {
        try (RoutingTable routes = new RoutingTable()) {
            return routes.interfaceTo(address.bytes()).stream()
                    .mapToObj(NetworkInterfaces::name)
                    .flatMap(Optional::stream)
                    .findFirst();
        }
    }

    /** Whether another host answers ARP or NDP for the address. A cached entry is probed again, as it may be stale. */
    @Override
    public boolean answersArpOrNdp(IpAddress address, String interfaceName) {
        int index = NetworkInterfaces.index(interfaceName).orElse(0);
        try (Neighbours neighbours = new Neighbours()) {
            Supplier<Optional<Neighbours.Entry>> entry = () -> neighbours.all().stream()
                    .filter(row -> row.interfaceIndex() == index && Arrays.equals(row.address(), address.bytes()))
                    .findFirst();
            Neighbours.Entry cached = entry.get().orElse(null);
            if (cached != null && (cached.isStatic() || cached.isManaged() || cached.isLearned())) {
                // Do not probe a permanent, kernel-managed or externally learned neighbour entry. A probe would turn it
                // into an ordinary dynamic entry.
                return cached.ageSeconds().isPresent();
            }
            if (cached != null && !cached.isUnresolved()) {
                neighbours.probe(index, address.bytes(), cached.protocol());
            } else {
                neighbours.resolve(index, address.bytes());
            }
            long start = System.nanoTime();
            while (entry.get().filter(row -> row.ageSeconds().isPresent()).isEmpty()) {
                if (System.nanoTime() - start > NEIGHBOUR_TIMEOUT.toNanos()) {
                    return false;
                }
                LockSupport.parkNanos(NEIGHBOUR_TIMEOUT.toNanos() / 30);
            }
            return true;
        } catch (KernelException e) {
            // EPERM is expected: only root can probe a neighbour, but other users may run "weir setup --dry-run" too.
            if (e.errno() != Errno.EPERM) {
                String warning = "cannot check whether another host on {} has {}, so check that yourself: {}";
                LoggerFactory.getLogger(SetupHost.class).warn(warning, interfaceName, address, e.getMessage());
            }
            return false;
        }
    }

    @Override
    public boolean canConnect(Endpoint endpoint) {
        return Reachability.connectError(endpoint).isEmpty();
    }

    public static void writeShared(Path file, String text) {
        writeOrFail(file, () -> {
            Path directory = file.toAbsolutePath().resolveSibling(".").normalize();
            if (isBirdDirectory(directory)) {
                OwnFiles.moveInto(directory, nameOf(file), text, nameOf(freeBackupPath(file)));
                return;
            }
            if (Files.exists(file)) {
                backUp(file);
            }
            OwnFiles.replace(file, text, OwnFiles.FOR_ALL);
            if (NetworkdDropIns.isDropIn(file)) {
                NetworkdDropIns.makeReadable(file);
            }
        });
    }

    /** The RHEL family keeps bird.conf directly in /etc, and Debian in /etc/bird. */
    static Path birdFile(Path etc) {
        boolean isInEtc = Files.exists(etc.resolve("bird.conf")) && !Files.exists(etc.resolve("bird/bird.conf"));
        return etc.resolve(isInEtc ? "bird.conf" : "bird/bird.conf");
    }

    /** Whether this is a directory named "bird" and owned by the user "bird", as on Debian. Weir trusts that owner. */
    private static boolean isBirdDirectory(Path directory) throws IOException {
        return directory.endsWith("bird")
                && Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)
                && Files.getOwner(directory).getName().equals("bird");
    }

    public static void writeRecord(Path file, String text) {
        writeOrFail(file, () -> OwnFiles.replace(file, text, OwnFiles.FOR_ALL));
    }

    /** Returns an error message, or empty on success. */
    public static Optional<String> run(List<String> command) {
        String name = String.join(" ", command);
        try {
            ProcessOutput output = ProcessOutput.of(new ProcessBuilder(command).redirectErrorStream(true));
            String error = name + ": " + output.text().replace('\n', ' ');
            return output.succeeded() ? Optional.empty() : Optional.of(error);
        } catch (IOException e) {
            return Optional.of(name + ": " + e.getMessage());
        }
    }

    static Path freeBackupPath(Path file) {
        return firstBackup(file, _ -> false);
    }

    private static String nameOf(Path file) {
        return String.valueOf(file.getFileName());
    }

    /** The backup keeps the file's owner and mode, because the file may hold a password. */
    private static void backUp(Path file) throws IOException {
        Path backup = backupPath(file);
        if (!Files.exists(backup)) {
            Files.copy(file, backup, StandardCopyOption.COPY_ATTRIBUTES);
        }
    }

    /** Returns the path for a file's backup: an existing backup with the same content, or else an unused name. */
    static Path backupPath(Path file) {
        return firstBackup(file, backup -> isIdentical(file, backup));
    }

    private static Path firstBackup(Path file, Predicate<Path> isReusable) {
        Path backup = file.resolveSibling(nameOf(file) + ".old");
        for (int number = 2; Files.exists(backup, LinkOption.NOFOLLOW_LINKS) && !isReusable.test(backup); number++) {
            backup = file.resolveSibling(nameOf(file) + ".old." + number);
        }
        return backup;
    }

    private static boolean isIdentical(Path file, Path backup) {
        try {
            return Files.mismatch(file, backup) == -1;
        } catch (IOException e) {
            return false;
        }
    }

    public static void writeSecret(Path file, String text) {
        writeOrFail(file, () -> {
            if (Files.exists(file) && !Files.readString(file).equals(text)) {
                backUp(file);
            }
            OwnFiles.replace(file, text, "rw-r-----");
            try {
                Files.setAttribute(file, "posix:group", group(SERVICE_GROUP));
                // Set the mode explicitly, because replace() keeps the old file's mode, which may be stricter.
                Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
            } catch (UserPrincipalNotFoundException noPackage) {
                // The group "weir" exists only if the package is installed. Without it, the file keeps its group.
            }
        });
    }

    static GroupPrincipal group(String name) throws IOException {
        return FileSystems.getDefault().getUserPrincipalLookupService().lookupPrincipalByGroupName(name);
    }

    static Optional<List<String>> readLines(Path file) {
        try {
            return Optional.of(Files.readAllLines(file));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        } catch (IOException e) {
            throw CommandFailure.failed(
                    "cannot read " + file + ": run the command as root, or remove the file if it is damaged", e);
        }
    }

    private interface WriteAction {
        void run() throws IOException;
    }

    private static void writeOrFail(Path file, WriteAction action) {
        try {
            action.run();
        } catch (IOException e) {
            String error = "cannot write " + file + ": " + Objects.requireNonNullElse(e.getMessage(), e.toString());
            // Detect a full disk from the free space, because Java has no exception type for ENOSPC.
            boolean isDiskFull = OwnFiles.nearestExisting(file).toFile().getUsableSpace() == 0;
            String advice = isDiskFull ? "free some disk space" : "run it as root";
            throw CommandFailure.failed(error + "; " + advice + ", or choose another directory with --etc", e);
        }
    }
}
