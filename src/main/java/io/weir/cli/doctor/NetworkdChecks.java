package io.weir.cli.doctor;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.node.host.Finding;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Checks whether systemd-networkd would remove a VIP. On a restart, systemd-networkd removes all addresses that are not
 * in its own files (see KeepConfiguration= in systemd.network(5)). An upgrade or {@code netplan apply} can cause such a
 * restart.
 *
 * @param root the root of the file system
 * @param ifindexOf looks up an interface's index by name
 */
public record NetworkdChecks(Path root, Function<String, OptionalInt> ifindexOf) {

    /** The directories of drop-in files. A drop-in overrides one of the same name in an earlier directory. */
    private static final List<String> DROP_IN_ROOTS = List.of("usr/lib", "usr/local/lib", "run", "etc");

    /** Warns if systemd-networkd would remove this address, and suggests a fix. */
    Optional<Finding> of(IpAddress address, String interfaceName, boolean isManagedByKeepalived) {
        // Never suggest Address= for a keepalived VIP: the host would then keep the VIP even as VRRP backup.
        String fix = isManagedByKeepalived ? "KeepConfiguration=yes" : "Address=" + Cidr.of(address);
        return networkFile(interfaceName)
                .filter(file -> !keepsAddress(settings(file), address))
                .map(file -> Finding.warning("systemd-networkd manages " + interfaceName + " and may remove " + address
                        + " when it restarts: write " + fix
                        + " under [Network] in /etc/systemd/network/" + file.getFileName() + ".d/weir.conf"));
    }

    /** Returns the interface's .network file, or empty if systemd-networkd does not manage the interface. */
    public Optional<Path> networkFile(String interfaceName) {
        return ifindexOf.apply(interfaceName).stream()
                .mapToObj(index -> read(root.resolve("run/systemd/netif/links/" + index)))
                .filter(state -> values(state, "ADMIN_STATE").noneMatch("unmanaged"::equals))
                .flatMap(state -> values(state, "NETWORK_FILE"))
                .map(file -> root.resolve(file.replaceFirst("^/", "")))
                .findFirst();
    }

    /** The text of the file followed by its drop-ins, in the order in which they apply. */
    private String settings(Path file) {
        Map<Path, Path> dropIns = new TreeMap<>();
        for (String directory : DROP_IN_ROOTS) {
            Path dropInDir = root.resolve(directory + "/systemd/network/" + file.getFileName() + ".d");
            if (Files.isDirectory(dropInDir)) {
                try (Stream<Path> entries = Files.list(dropInDir)) {
                    entries.filter(entry -> entry.toString().endsWith(".conf"))
                            .forEach(entry -> dropIns.put(entry.getFileName(), entry));
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        }
        List<String> texts = new ArrayList<>(List.of(read(file)));
        dropIns.values().forEach(dropIn -> texts.add(read(dropIn)));
        return String.join("\n", texts);
    }

    private static boolean keepsAddress(String settings, IpAddress address) {
        String keepMode = values(settings, "KeepConfiguration").reduce("no", (_, later) -> later);
        return keepMode.matches("(?i)yes|true|on|1")
                // KeepConfiguration=static does not keep Weir's IPv6 VIPs, because they have preferred_lft 0.
                || (keepMode.equals("static") && address.family() == IpAddress.Family.V4)
                || values(settings, "Address")
                        .map(value -> IpAddress.tryParse(value.replaceFirst("/.*", "")))
                        .anyMatch(Optional.of(address)::equals);
    }

    private static Stream<String> values(String text, String key) {
        return Pattern.compile("(?m)^[ \t]*" + key + "[ \t]*=(.*)")
                .matcher(text)
                .results()
                .map(match -> match.group(1).strip());
    }

    private static String read(Path file) {
        try {
            return Files.exists(file) ? Files.readString(file, StandardCharsets.ISO_8859_1) : "";
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read " + file, e);
        }
    }
}
