package io.weir.node.host;

import io.weir.model.IpAddress.Family;
import java.util.Optional;

/**
 * An imaginary packet, used to ask what the firewall would do.
 *
 * @param hook "input" or "forward"
 * @param iif the input interface
 * @param oif the output interface, if forwarded
 * @param state the conntrack state
 */
record FirewallPacket(
        String hook,
        Family family,
        String protocol,
        String iif,
        Optional<String> oif,
        Optional<Integer> sourcePort,
        Optional<Integer> destinationPort,
        String state) {

    /** The first packet of a connection to this host. */
    static FirewallPacket input(Family family, String protocol, String iif, Optional<Integer> port) {
        return new FirewallPacket("input", family, protocol, iif, Optional.empty(), Optional.empty(), port, "new");
    }

    /** The first packet of a forwarded TCP connection to any port. */
    static FirewallPacket forwarded(Family family, String iif, String oif) {
        return new FirewallPacket(
                "forward", family, "tcp", iif, Optional.of(oif), Optional.empty(), Optional.empty(), "new");
    }

    /** Returns the packet's value for an nftables expression such as "meta iif"; empty if the value is unknown. */
    Optional<?> value(String group, String key) {
        return switch (group + " " + key) {
            case "meta iif", "meta iifname" -> Optional.of(iif);
            case "meta oif", "meta oifname" -> Optional.of(oif.orElse(""));
            case "meta l4proto", "ip protocol", "ip6 nexthdr" -> Optional.of(protocol);
            case "meta nfproto" -> Optional.of(family == Family.V4 ? "ipv4" : "ipv6");
            case "ct state" -> Optional.of(state);
            // Weir translates addresses without conntrack, so the packet has no status such as dnat.
            case "ct status" -> Optional.of("");
            case "tcp sport", "udp sport", "th sport" -> sourcePort;
            case "tcp dport", "udp dport", "th dport" -> destinationPort;
            default -> Optional.empty();
        };
    }

    boolean hasHeader(String header) {
        return switch (header) {
            case "ip" -> family == Family.V4;
            case "ip6" -> family == Family.V6;
            case "tcp", "udp" -> header.equals(protocol);
            case "icmp", "icmpv6", "sctp", "dccp", "ah", "esp", "comp", "udplite", "igmp", "arp" -> false;
            default -> true;
        };
    }
}
