// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import io.weir.cli.doctor.NetworkdChecks;
import io.weir.linux.net.NetworkInterfaces;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Generates the drop-in files that stop systemd-networkd from removing Weir's addresses and routes when it restarts, as
 * after an upgrade or {@code netplan apply}. networkd reads the files at that restart, so it needs no reload now.
 */
final class NetworkdDropIns {

    /** Matches the path of a drop-in, relative to /etc. The name differs from weir.conf, which operators write. */
    static final String PATHS = "systemd/(?:network/[^/ ]+\\.network|networkd\\.conf)\\.d/weir-setup\\.conf";

    private static final String NAME = "weir-setup.conf";
    private static final String HEADER = "# Written by `weir setup`, and removed by `weir setup --undo`.\n";
    private static final Pattern KEEPALIVED_INTERFACE = Pattern.compile("\\b(?:interface|dev)[ \\t]+(\\S+)");

    private final Path etc;
    private final NetworkdChecks networkd;
    private final Map<Path, String> files = new TreeMap<>();

    /** Starts with empty versions of the existing drop-ins, so that no address of an earlier setup remains. */
    NetworkdDropIns(Path etc) {
        this.etc = etc;
        this.networkd = new NetworkdChecks(etc.toAbsolutePath().resolveSibling(""), NetworkInterfaces::index);
        Optional.ofNullable(etc.resolve("systemd/network").toFile().listFiles()).stream()
                .flatMap(Stream::of)
                .map(directory -> directory.toPath().resolve(NAME))
                .filter(Files::exists)
                .forEach(file -> files.put(file, HEADER));
    }

    /** Keeps the addresses that keepalived adds. networkd must not add them, because only the master may have them. */
    void keepAddressesOf(String keepalivedConf) {
        KEEPALIVED_INTERFACE
                .matcher(keepalivedConf)
                .results()
                .map(match -> match.group(1))
                .distinct()
                // With "static", systemd 252 still removes IPv6 VIPs, because keepalived adds them as deprecated.
                .forEach(name -> append(name, "[Network]\nKeepConfiguration=yes\n"));
    }

    /** @param addresses a single node's addresses, each as {@code ADDRESS/BITS dev INTERFACE} */
    void add(List<String> addresses) {
        for (String line : addresses) {
            String[] words = line.split(" ", 3);
            // The IPv6 options are those of AddressFile.
            String options = words[0].contains(":") ? "DuplicateAddressDetection=none\nPreferredLifetime=0\n" : "";
            append(words[2], "[Address]\nAddress=" + words[0] + "\n" + options);
        }
    }

    /** Keeps the routes through which Weir passes the VIPs to BIRD. */
    void keepRoutes() {
        if (Files.exists(networkd.root().resolve("run/systemd/netif/state"))) {
            files.put(etc.resolve("systemd/networkd.conf.d/" + NAME), HEADER + "[Network]\nManageForeignRoutes=no\n");
        }
    }

    Map<Path, String> files() {
        return files;
    }

    private void append(String interfaceName, String section) {
        networkd.networkFile(interfaceName)
                .map(file -> "systemd/network/" + file.getFileName() + ".d/" + NAME)
                .filter(path -> path.matches(PATHS))
                .map(etc::resolve)
                .ifPresent(file -> files.put(file, files.getOrDefault(file, HEADER) + section));
    }

    static boolean isDropIn(Path file) {
        return file.endsWith(NAME);
    }

    /** Overrides a strict umask. networkd does not run as root, and must be able to read all files of an interface. */
    static void makeReadable(Path file) throws IOException {
        Files.setPosixFilePermissions(file.resolveSibling("."), PosixFilePermissions.fromString("rwxr-xr-x"));
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    }
}
