// SPDX-License-Identifier: Apache-2.0
package io.weir.config.setup;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Generates the nftables rules for a backend that receives tunnelled traffic. The rules accept tunnel packets only from
 * the load balancers (CVE-2020-10136), and lower the MSS to leave room for the tunnel header. All proxies on a backend
 * share one nftables table.
 */
final class TunnelRules {

    private static final String TABLE = "inet weir_backend";
    private static final int IPV4_IN_IP = 4;
    private static final int IPV6_IN_IP = 41;
    private static final int UDP_HEADER = 8;
    private static final int TCP_HEADER = 20;

    private TunnelRules() {}

    /** Returns the nft commands. A systemd unit quotes them, so they must contain no single quote, $ or backslash. */
    static List<String> commands(BackendDraft draft) {
        String proxyChain = "from_" + draft.proxy();
        List<String> commands = new ArrayList<>(List.of(
                "command -v nft >/dev/null || { echo \"the tunnel needs nft: install nftables\" >&2; exit 1; }",
                "nft \"add table " + TABLE + "; add chain " + TABLE + " senders\"",
                chain(proxyChain, "", draft.tunnels().stream().map(outer -> accept(outer, draft.path()))),
                "nft list chain %s senders | grep -qx \"[[:space:]]*jump %s\" || nft add rule %1$s senders jump %s"
                        .formatted(TABLE, proxyChain.replace(".", "[.]"), proxyChain)));
        int guePort = draft.directReturn().guePort();
        for (Family outer : draft.tunnels()) {
            for (Family inner : Family.values()) {
                // Restrict only the tunnel protocols that Weir enables, so that other software's tunnels keep working.
                // - Over IPv6, one device can accept both inner IP versions, so restrict both.
                // - Over IPv4, each inner version has its own device, so restrict only the VIPs' versions.
                if (outer == Family.V6 || draft.vips().stream().anyMatch(vip -> vip.family() == inner)) {
                    int protocol = inner == Family.V4 ? IPV4_IN_IP : IPV6_IN_IP;
                    commands.add(onlyFromSenders(outer, "protocol_" + protocol, "meta l4proto " + protocol));
                }
            }
            if (guePort != 0) {
                commands.add(onlyFromSenders(outer, "gue_" + guePort, "udp dport " + guePort));
            }
        }
        // Many clients never receive ICMP "packet too big" errors, so lower the MSS instead of relying on ICMP.
        commands.add(chain(
                "mss_" + draft.proxy(), hook("output"), draft.vips().stream().map(vip -> clampMss(vip, draft))));
        return commands;
    }

    private static String accept(Family outer, TunnelPath path) {
        return path.senders(outer).stream()
                .map(Cidr::toString)
                .collect(Collectors.joining(", ", header(outer) + " saddr { ", " } accept"));
    }

    private static String onlyFromSenders(Family outer, String name, String match) {
        String family = outer == Family.V4 ? "ipv4" : "ipv6";
        String tunnel = "meta nfproto " + family + " " + match;
        return chain(family + "_" + name, hook("input"), Stream.of(tunnel + " jump senders", tunnel + " counter drop"));
    }

    /** Returns the rule that lowers the TCP MSS to fit the tunnel. The rule never raises an MSS. */
    private static String clampMss(IpAddress vip, BackendDraft draft) {
        int outerHeaders = headerBytes(draft.tunnels().contains(Family.V6) ? Family.V6 : Family.V4)
                + (draft.directReturn().guePort() == 0 ? 0 : UDP_HEADER);
        int mss = draft.path().mtu() - outerHeaders - headerBytes(vip.family()) - TCP_HEADER;
        return header(vip.family()) + " saddr " + vip + " tcp flags syn tcp option maxseg size set " + mss;
    }

    /** Creates or replaces a chain in one transaction. */
    private static String chain(String name, String hook, Stream<String> rules) {
        String chain = TABLE + " " + name;
        return rules.map(rule -> "; add rule " + chain + " " + rule)
                .collect(Collectors.joining("", "nft \"add chain " + chain + hook + "; flush chain " + chain, "\""));
    }

    private static String hook(String name) {
        return " { type filter hook " + name + " priority 0; }";
    }

    private static String header(Family family) {
        return family == Family.V4 ? "ip" : "ip6";
    }

    private static int headerBytes(Family family) {
        return family == Family.V4 ? 20 : 40;
    }
}
