// SPDX-License-Identifier: Apache-2.0
package io.weir.config.setup;

import io.weir.model.Cidr;
import io.weir.model.Destination;
import io.weir.model.DirectReturn;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Generates the commands that set up a Linux server for direct server return. The commands add the VIP as a local
 * address, suppress ARP replies for it, and create a tunnel endpoint if needed.
 *
 * @param tunnels the address families of the tunnels' outer headers
 */
public record BackendDraft(
        String proxy, List<IpAddress> vips, DirectReturn directReturn, List<Family> tunnels, TunnelPath path) {

    /** Plans the setup of a proxy's backends. Returns empty unless the proxy uses direct server return. */
    public static Optional<BackendDraft> of(Proxy proxy, TunnelPath path) {
        List<IpAddress> vips = proxy.listen().addresses();
        // A target given by host name is assumed to use the same address family as the VIP.
        List<Family> tunnels = proxy.targets()
                .flatMap(target -> target.destination() instanceof Destination.Fixed fixed
                        ? Stream.of(fixed.endpoint().address())
                        : vips.stream())
                .map(IpAddress::family)
                .filter(_ -> proxy.hasTunnel())
                .distinct()
                .sorted()
                .toList();
        return proxy.directReturn().map(mode -> new BackendDraft(proxy.name(), vips, mode, tunnels, path));
    }

    public static String notDsrMessage(String proxy) {
        return proxy + " is not in :mode :dsr, so its servers need neither the VIP nor a tunnel";
    }

    /**
     * Returns an error if the load balancers' tunnel source addresses are unknown. The server's firewall needs them to
     * accept tunnel packets.
     */
    public Optional<String> missingSendersError() {
        return tunnels.stream()
                .filter(outer -> path.senders(outer).isEmpty())
                .findFirst()
                .map(outer -> "no IPv" + (outer == Family.V4 ? 4 : 6)
                        + " address is known from which the nodes send to the tunnel of " + proxy
                        + ": name their network with weir backend --from");
    }

    /**
     * Returns the shell commands. Their order matters: set up the firewall before adding a tunnel, and disable ARP
     * replies before adding a VIP.
     */
    public List<String> commands() {
        List<String> rules = tunnels.isEmpty() ? List.of() : TunnelRules.commands(this);
        return Stream.concat(rules.stream(), vips.stream().flatMap(vip -> commands(vip).stream()))
                .distinct()
                .toList();
    }

    private List<String> commands(IpAddress vip) {
        boolean isV4 = vip.family() == Family.V4;
        List<String> commands = new ArrayList<>();
        // Keep the backend from announcing the VIP in ARP. IPv6 needs no such settings: its VIP is on loopback, so
        // other interfaces do not answer NDP for it.
        if (isV4) {
            commands.addAll(List.of(sysctl("all/arp_ignore", 1), sysctl("all/arp_announce", 2)));
        }
        tunnels.forEach(outer -> commands.addAll(tunnel(vip, outer)));
        if (!isV4 || tunnels.isEmpty()) {
            commands.add(address(vip, isV4 ? "lo" : "lo nodad preferred_lft 0"));
        }
        return commands;
    }

    /** Returns commands to set up the kernel's default tunnel device (such as tunl0), which accepts any sender. */
    private List<String> tunnel(IpAddress vip, Family outer) {
        boolean isV4 = vip.family() == Family.V4;
        record Device(String module, String name) {}
        boolean outerIsV4 = outer == Family.V4;
        Device overIpv4 = isV4 ? new Device("ipip", "tunl0") : new Device("sit", "sit0");
        Device device = outerIsV4 ? overIpv4 : new Device("ip6_tunnel", "ip6tnl0");
        List<String> commands = new ArrayList<>(List.of("modprobe " + device.module()));
        if (!outerIsV4 && isV4) {
            commands.add("ip -6 tunnel change ip6tnl0 mode any");
        }
        commands.add("ip link set " + device.name() + " up");
        if (directReturn.guePort() != 0) {
            String port = "port " + directReturn.guePort() + " gue" + (outerIsV4 ? "" : " -6");
            commands.add("modprobe " + (outerIsV4 ? "fou" : "fou6"));
            commands.add("ip fou show | grep -qx \"" + port + " *\" || ip fou add " + port);
        }
        // Keep reverse path filtering from dropping the clients' packets, which arrive through the tunnel but are
        // answered directly. Linux requires both loose mode (rp_filter=2) and an address on the tunnel device.
        if (isV4) {
            commands.addAll(List.of(sysctl(device.name() + "/rp_filter", 2), address(vip, device.name())));
        }
        return commands;
    }

    private static String address(IpAddress vip, String device) {
        return "ip address replace " + Cidr.of(vip) + " dev " + device;
    }

    /** Returns a command that sets a sysctl through /proc, because a minimal server may lack the sysctl program. */
    private static String sysctl(String name, int value) {
        return "echo " + value + " >/proc/sys/net/ipv4/conf/" + name;
    }

    public String unitName() {
        return "weir-backend-" + proxy + ".service";
    }

    /** Returns a systemd unit that runs the setup commands early at boot, and again whenever nftables restarts. */
    public String unit() {
        return """
                [Unit]
                Description=The VIP %s of the proxy %s
                After=systemd-sysctl.service nftables.service
                PartOf=nftables.service
                Before=network.target

                [Service]
                Type=oneshot
                RemainAfterExit=yes
                %s
                [Install]
                WantedBy=multi-user.target
                """.formatted(
                        vips.stream().map(IpAddress::toString).collect(Collectors.joining(", ")),
                        proxy,
                        commands().stream()
                                .map(command -> "ExecStart=sh -c '" + command + "'\n")
                                .collect(Collectors.joining()));
    }
}
