package io.weir.node.host;

import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import java.util.Locale;
import java.util.Optional;

/**
 * A packet as the kernel's packet filter sees it. What is not known of it matches no rule for certain.
 *
 * @param hook "input" or "forward"
 * @param protocol by its name in nftables
 * @param from the interface it comes in by
 * @param to the interface it leaves by; empty at "input"
 * @param sourcePort empty if it can be any
 * @param destinationPort empty if it can be any
 * @param state of its connection for the kernel: "new" or "invalid"
 */
record FirewallPacket(
        String hook,
        Family family,
        String protocol,
        String from,
        Optional<String> to,
        Optional<Integer> sourcePort,
        Optional<Integer> destinationPort,
        String state) {

    FirewallPacket(
            String hook,
            Family family,
            Protocol protocol,
            String from,
            Optional<String> to,
            Optional<Integer> sourcePort,
            Optional<Integer> destinationPort,
            String state) {
        this(hook, family, protocol.name().toLowerCase(Locale.ROOT), from, to, sourcePort, destinationPort, state);
    }

    /** A value that a rule looks at, by nftables' names; empty if it is not known. */
    Optional<Object> value(String group, String key) {
        return switch (group + " " + key) {
            case "meta iif", "meta iifname" -> Optional.of(from);
            case "meta oif", "meta oifname" -> Optional.of(to.orElse(""));
            case "meta l4proto", "ip protocol", "ip6 nexthdr" -> Optional.of(protocol);
            case "meta nfproto" -> Optional.of(family == Family.V4 ? "ipv4" : "ipv6");
            case "ct state" -> Optional.of(state);
            case "tcp sport", "udp sport", "th sport" -> sourcePort.map(port -> port);
            case "tcp dport", "udp dport", "th dport" -> destinationPort.map(port -> port);
            default -> Optional.empty();
        };
    }

    /** Whether it has such a header at all. */
    boolean has(String header) {
        return switch (header) {
            case "ip" -> family == Family.V4;
            case "ip6" -> family == Family.V6;
            case "tcp", "udp" -> header.equals(protocol);
            case "icmp", "icmpv6", "sctp", "dccp", "ah", "esp", "comp", "udplite", "igmp", "arp" -> false;
            default -> true;
        };
    }
}
