// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import io.weir.cli.ProcessOutput;
import io.weir.linux.KernelFile;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.node.host.Finding;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * When NetworkManager reapplies a profile, it removes all addresses that the profile does not list. This check finds
 * VIPs that would be lost.
 */
record NetworkManagerChecks(
        Path root, Function<String, OptionalInt> ifindexOf, Function<String, String> profileAddresses) {

    private static final String UUID_PREFIX = "connection-uuid=";

    static NetworkManagerChecks ofThisHost() {
        return new NetworkManagerChecks(Path.of("/"), NetworkInterfaces::index, NetworkManagerChecks::queryNmcli);
    }

    Optional<Finding> of(IpAddress vip, String interfaceName) {
        return activeProfileUuid(interfaceName)
                .filter(uuid -> !isRestored(vip) && !contains(profileAddresses.apply(uuid), vip))
                .map(uuid -> Finding.warning("NetworkManager manages " + interfaceName + " and removes " + vip
                        + " when it reapplies the profile: nmcli connection modify " + uuid
                        + (vip.family() == IpAddress.Family.V4 ? " +ipv4" : " +ipv6") + ".addresses " + Cidr.of(vip)));
    }

    private Optional<String> activeProfileUuid(String interfaceName) {
        return ifindexOf.apply(interfaceName).stream()
                .mapToObj(index -> lines("run/NetworkManager/devices/" + index))
                .filter(state -> state.contains("managed=true"))
                .flatMap(List::stream)
                .filter(line -> line.startsWith(UUID_PREFIX))
                .map(line -> line.substring(UUID_PREFIX.length()))
                .findFirst();
    }

    private boolean isRestored(IpAddress vip) {
        return Files.exists(root.resolve("usr/lib/NetworkManager/dispatcher.d/50-weir"))
                && lines("etc/weir/addresses").stream().anyMatch(line -> !line.startsWith("#") && contains(line, vip));
    }

    private static boolean contains(String text, IpAddress address) {
        return Stream.of(text.split("[\\s,/]+"))
                .flatMap(word -> IpAddress.tryParse(word).stream())
                .anyMatch(address::equals);
    }

    private List<String> lines(String file) {
        return KernelFile.lines(root.resolve(file).toString());
    }

    private static String queryNmcli(String uuid) {
        try {
            String fields = "ipv4.addresses,ipv6.addresses";
            var nmcli = new ProcessBuilder("nmcli", "--escape", "no", "-g", fields, "connection", "show", uuid);
            return ProcessOutput.of(nmcli.redirectError(Redirect.DISCARD)).text();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot run nmcli", e);
        }
    }
}
