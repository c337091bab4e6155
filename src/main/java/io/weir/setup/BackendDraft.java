// SPDX-License-Identifier: Apache-2.0
package io.weir.setup;

import io.weir.model.Encapsulation;
import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * What a Linux server needs to be a target in direct server return: the VIP as an address of its own, for which it answers no neighbour,
 * and perhaps the end of a tunnel.
 */
public record BackendDraft(String proxy, IpAddress vip, Encapsulation encapsulation) {

    private boolean isV4() {
        return vip.family() == IpAddress.Family.V4;
    }

    /** Neighbour discovery needs no setting: IPv6 answers only for the addresses of the interface that is asked. */
    private List<String> settings() {
        List<String> settings = new ArrayList<>();
        if (isV4()) {
            settings.addAll(List.of(setting("all/arp_ignore", 1), setting("all/arp_announce", 2)));
        }
        if (isV4() && encapsulation == Encapsulation.IPIP) {
            // The higher of this and the setting for all interfaces counts, and 2 accepts every source that has a
            // route.
            settings.add(setting("tunl0/rp_filter", 2));
        }
        return settings;
    }

    /** A small server may lack the command sysctl. */
    private static String setting(String name, int value) {
        return "echo " + value + " >/proc/sys/net/ipv4/conf/" + name;
    }

    /** The settings come before the address, so that the server never answers ARP for it. */
    public List<String> commands() {
        boolean hasTunnel = encapsulation == Encapsulation.IPIP;
        List<String> commands = new ArrayList<>();
        if (hasTunnel) {
            commands.addAll(
                    isV4()
                            ? List.of("modprobe ipip", "ip link set tunl0 up")
                            : List.of("modprobe ip6_tunnel", "ip link set ip6tnl0 up"));
        }
        commands.addAll(settings());
        commands.add("ip address replace " + vip + "/" + vip.family().bits()
                + (isV4() ? hasTunnel ? " dev tunl0" : " dev lo" : " dev lo nodad preferred_lft 0"));
        return commands;
    }

    public String unitName() {
        return "weir-backend-" + proxy + ".service";
    }

    /** A unit of systemd that runs the commands at each boot, before any server starts. */
    public String unit() {
        return """
                [Unit]
                Description=The VIP %s of the proxy %s
                After=systemd-sysctl.service
                Before=network.target

                [Service]
                Type=oneshot
                RemainAfterExit=yes
                %s
                [Install]
                WantedBy=multi-user.target
                """.formatted(
                        vip,
                        proxy,
                        commands().stream()
                                .map(command -> "ExecStart=sh -c '" + command + "'\n")
                                .collect(Collectors.joining()));
    }
}
