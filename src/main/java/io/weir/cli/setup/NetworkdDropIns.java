// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import io.weir.cli.doctor.NetworkdChecks;
import io.weir.config.importer.KeepalivedReader;
import io.weir.linux.net.NetworkInterfaces;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Generates drop-in files so that a restart of systemd-networkd does not remove Weir's addresses and routes. The files
 * matter only at such a restart, so networkd need not be reloaded.
 */
final class NetworkdDropIns {

    /** Matches the paths of the generated drop-ins, relative to /etc. The name weir.conf is left free for operators. */
    static final String PATHS = "systemd/(?:network/[^/ ]+\\.network|networkd\\.conf)\\.d/weir-setup\\.conf";

    private static final String NAME = "weir-setup.conf";
    private static final String HEADER = "# Written by `weir setup`, and removed by `weir setup --undo`.\n";
    private static final Set<String> INTERFACE_KEYWORDS = Set.of("interface", "dev");

    private final Path etc;
    private final NetworkdChecks networkd;
    private final Map<Path, String> files = new TreeMap<>();

    /**
     * Finds the drop-in files of an earlier {@code weir setup}. They will be emptied, so that networkd stops adding the
     * old addresses.
     */
    NetworkdDropIns(Path etc) {
        this.etc = etc;
        this.networkd = new NetworkdChecks(etc.toAbsolutePath().resolveSibling(""), NetworkInterfaces::index);
        Optional.ofNullable(etc.resolve("systemd/network").toFile().listFiles()).stream()
                .flatMap(Stream::of)
                .map(directory -> directory.toPath().resolve(NAME))
                .filter(Files::exists)
                .forEach(file -> files.put(file, HEADER));
    }

    /**
     * Tells networkd not to remove the VIPs that keepalived adds. networkd must not add them itself, because only the
     * VRRP master may have them.
     */
    void keepAddressesOf(String keepalivedConf) {
        Set<String> interfaces = new LinkedHashSet<>();
        for (String line : keepalivedConf.lines().toList()) {
            List<String> words = KeepalivedReader.words(line, true);
            IntStream.range(1, words.size())
                    .filter(i -> INTERFACE_KEYWORDS.contains(words.get(i - 1)))
                    .forEach(i -> interfaces.add(words.get(i)));
        }
        // KeepConfiguration=static is not enough: systemd 252 would remove IPv6 VIPs, as they are marked deprecated.
        interfaces.forEach(name -> append(name, "[Network]\nKeepConfiguration=yes\n"));
    }

    /** Makes networkd add these addresses ({@code ADDRESS/BITS dev INTERFACE}). Only for hosts without keepalived. */
    void add(List<String> addresses) {
        for (String line : addresses) {
            String[] words = line.split(" ", 3);
            // For IPv6, skip duplicate address detection. Also mark the address as deprecated, so that the host does
            // not use it as a source address.
            String options = words[0].contains(":") ? "DuplicateAddressDetection=none\nPreferredLifetime=0\n" : "";
            append(words[2], "[Address]\nAddress=" + words[0] + "\n" + options);
        }
    }

    /** Tells networkd not to remove Weir's kernel routes. BIRD reads these routes to learn which VIPs to announce. */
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

    /** Makes the file world-readable regardless of the umask, because networkd does not run as root. */
    static void makeReadable(Path file) throws IOException {
        Files.setPosixFilePermissions(file.resolveSibling("."), PosixFilePermissions.fromString("rwxr-xr-x"));
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    }
}
