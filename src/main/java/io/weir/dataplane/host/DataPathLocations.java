package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.Libc;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.Pins;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds the error message for a pin path that has no data path. The message suggests other pin paths. */
public final class DataPathLocations {

    private static final Path NETNS_DIRECTORY = Path.of("/run/netns");
    private static final Path INITIAL_NETNS = Path.of("/proc/1/ns/net");

    private DataPathLocations() {}

    public static String missingMessage(Path pinPath) {
        try {
            boolean isRecorded = new HostRecord(pinPath).namespace().isPresent();
            if (isRecorded && (hasOwnMounts() || !Pins.wouldBeInBpfFileSystem(pinPath))) {
                return "the data path under " + pinPath
                        + " is hidden here, because 'ip netns exec' hides /sys/fs/bpf: enter its"
                        + " network namespace with nsenter --net=/run/netns/NAME";
            }
            return notFound(pinPath, HostRecord.allPinPaths());
        } catch (DataplaneException unreadable) { // report the error without hints about other pin paths
            return notFound(pinPath, List.of());
        }
    }

    /** Whether this process has its own mount namespace, which may hide the host's BPF file system. */
    private static boolean hasOwnMounts() {
        try {
            return !Files.readSymbolicLink(Path.of("/proc/self/ns/mnt"))
                    .equals(Files.readSymbolicLink(Path.of("/proc/1/ns/mnt")));
        } catch (IOException | UnsupportedOperationException unreadable) {
            return false;
        }
    }

    private static String notFound(Path pinPath, List<Path> others) {
        Path parent = pinPath.toAbsolutePath().getParent();
        if (parent != null && Files.isDirectory(parent) && !Files.isExecutable(parent)) {
            return "permission denied while searching " + parent + " for a data path: run the command with sudo";
        }
        String paths = others.stream().map(Path::toString).collect(Collectors.joining(", "));
        return "nothing is pinned under " + pinPath + ": start the node with 'weir run', or set --pin-path"
                + (others.isEmpty() ? "" : " (other pin paths on this host: " + paths + ")");
    }

    /**
     * Returns the nsenter command for the network namespace with this cookie (the kernel's id for a namespace). Only
     * the initial namespace and those in /run/netns are searched.
     */
    static Optional<String> nsenterCommand(String cookie) {
        return Stream.concat(Stream.of(INITIAL_NETNS), PinDirectory.children(NETNS_DIRECTORY).stream())
                .filter(path -> cookie(path).filter(cookie::equals).isPresent())
                .findFirst()
                .map(path -> "nsenter --net=" + path);
    }

    private static Optional<String> cookie(Path namespace) {
        try {
            return Optional.of(Long.toUnsignedString(NetworkNamespace.run(namespace, Libc::networkNamespaceCookie)));
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        } catch (Exception inaccessible) {
            return Optional.empty();
        }
    }
}
