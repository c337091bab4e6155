package io.weir.node.host;

import io.weir.config.setup.Network.Held;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds host settings that are certain to block traffic, and says how to fix them. Most packets bypass the firewall,
 * because the data path forwards them. The firewall sees only packets to targets on this host, and replies that arrive
 * on interfaces without the data path.
 */
public final class Obstacles {

    static final int MAX_FINDINGS = 20;

    private static final int BFD_PORT = 3784;

    private final Optional<Firewall> firewall;
    private final List<Held> addresses;
    private final Forwarding kernel;

    public record Service(Listen listen, Set<Endpoint> targets) {}

    Obstacles(Optional<Firewall> firewall, List<Held> addresses, Forwarding kernel) {
        this.firewall = firewall;
        this.addresses = List.copyOf(addresses);
        this.kernel = kernel;
    }

    /** Reads the firewall, addresses and forwarding settings of the calling thread's network namespace. */
    public static Obstacles ofThisHost() {
        return new Obstacles(Firewall.ofThisHost(), HostAddresses.held(), Forwarding.ofThisHost());
    }

    /** Returns a checker that finds targets that the firewall lets clients reach directly, bypassing the VIP. */
    public ExposedTargets exposedTargets() {
        return ExposedTargets.behind(firewall);
    }

    /** Whether the firewall filters forwarded packets. If it does not, {@link #of} needs no paths. */
    boolean mayDropReplies() {
        return firewall.filter(rules -> rules.filters("forward")).isPresent();
    }

    /**
     * Returns one problem for each host setting that blocks these services.
     *
     * @param paths the interface that leads to each target
     * @param handlesReplies whether the data path handles replies on an interface
     */
    public List<Finding> of(List<Service> services, Map<Endpoint, String> paths, Predicate<String> handlesReplies) {
        Set<IpAddress> own = new HashSet<>();
        addresses.forEach(held -> own.add(held.address()));
        Set<String> found = new LinkedHashSet<>();
        for (Service service : services) {
            Listen listen = service.listen();
            for (String from : listen.interfaces()) {
                arpIgnored(listen, from).ifPresent(found::add);
                for (Endpoint target : new TreeSet<>(service.targets())) {
                    String via = paths.get(target);
                    if (found.size() >= MAX_FINDINGS) {
                        break;
                    } else if (target.address().isLoopback() || own.contains(target.address())) {
                        dropped(listen, toLocalTarget(from, listen, target)).ifPresent(found::add);
                    } else if (via != null && !handlesReplies.test(via)) {
                        dropped(listen, fromRemoteTarget(via, listen, from, target))
                                .ifPresent(found::add);
                    }
                }
            }
        }
        return found.stream().limit(MAX_FINDINGS).map(Finding::problem).toList();
    }

    /** Returns a finding if the firewall drops the connections from peers that arrive on this interface. */
    public Optional<Finding> ofPeers(String from, Family family, int port) {
        return droppedInput(
                "connections from peers",
                "tcp dport " + port,
                "--add-port=" + port + "/tcp",
                FirewallPacket.input(family, "tcp", from, Optional.of(port)));
    }

    /** Reports a firewall that drops VRRP advertisements. Without them, two nodes would take the same VIPs. */
    public Optional<Finding> ofAdverts(String from, Family family) {
        return droppedInput(
                "VRRP adverts",
                "meta l4proto 112",
                "--add-protocol=vrrp",
                FirewallPacket.input(family, "vrrp", from, Optional.empty()));
    }

    /** Warns about a firewall that drops BFD. BGP itself needs no rule, because BIRD connects to the routers. */
    public Optional<Finding> ofBfd(String from, Family family) {
        return droppedInput(
                        "the routers' BFD packets",
                        "udp dport " + BFD_PORT,
                        "--add-port=" + BFD_PORT + "/udp",
                        FirewallPacket.input(family, "udp", from, Optional.of(BFD_PORT)))
                .map(dropped -> Finding.warning(dropped.text()));
    }

    private Optional<Finding> droppedInput(String what, String match, String firewalldOption, FirewallPacket packet) {
        return firewall.flatMap(rules -> rules.dropping(packet))
                .map(place -> Firewall.isFirewalld(place)
                        ? "firewalld drops " + what + ": " + firewallCmd(packet, firewalldOption)
                        : "the firewall (" + place + ") drops " + what + ": accept them there, as with nft insert rule "
                                + place + " iifname \"" + packet.from() + "\" " + match + " accept")
                .map(Finding::problem);
    }

    private String firewallCmd(FirewallPacket packet, String options) {
        String zone = firewall.flatMap(rules -> rules.firewalldZone(packet))
                .map(name -> "--zone=" + name + " ")
                .orElse("");
        return "firewall-cmd --permanent " + zone + options + " && firewall-cmd --reload";
    }

    /**
     * Traffic that the firewall must accept.
     *
     * @param what a description for the message, such as "client traffic to the target 127.0.0.1:8080"
     * @param rule an nft rule that would accept the traffic
     * @param ports the target's ports and ranges, separated by commas
     * @param packet builds a sample packet for a protocol name
     */
    private record RequiredTraffic(String what, String rule, String ports, Function<String, FirewallPacket> packet) {}

    private static RequiredTraffic toLocalTarget(String from, Listen listen, Endpoint target) {
        // Packets for ::1 reach the firewall on lo, because the data path redirects them there.
        boolean isViaLoopback =
                target.address().family() == Family.V6 && target.address().isLoopback();
        String via = isViaLoopback ? "lo" : from;
        return new RequiredTraffic(
                "client traffic to the target " + target + " on this host",
                "iifname \"" + via + "\" PROTOCOL dport " + nftPorts(listen, target) + " accept",
                ports(listen, target),
                protocol -> FirewallPacket.input(
                        target.address().family(),
                        protocol,
                        via,
                        Optional.of(target.orPort(listen.port()).port())));
    }

    /**
     * Describes a remote target's replies as the firewall sees them. The requests bypass conntrack, so conntrack does
     * not know the connection and marks TCP replies as invalid.
     */
    private static RequiredTraffic fromRemoteTarget(String via, Listen listen, String to, Endpoint target) {
        return new RequiredTraffic(
                "the replies of the target " + target + ", which the data path does not handle on " + via,
                "iifname \"" + via + "\" PROTOCOL sport " + nftPorts(listen, target) + " accept",
                ports(listen, target),
                protocol -> new FirewallPacket(
                        "forward",
                        target.address().family(),
                        protocol,
                        via,
                        Optional.of(to),
                        Optional.of(target.orPort(listen.port()).port()),
                        Optional.empty(),
                        protocol.equals("tcp") ? "invalid" : "new"));
    }

    /** Formats a target's ports for the suggested nft rule. The firewall check itself uses only the first port. */
    private static String nftPorts(Listen listen, Endpoint target) {
        String ports = ports(listen, target);
        return ports.contains(",") ? "{ " + ports + " }" : ports;
    }

    private static String ports(Listen listen, Endpoint target) {
        return target.hasPort() ? target.portText() : listen.portsText();
    }

    /**
     * Returns advice if the firewall drops the traffic. Clients of a listener for both TCP and UDP often use only one
     * of the two, so such a listener counts as blocked only if both protocols are dropped.
     */
    private Optional<String> dropped(Listen listen, RequiredTraffic traffic) {
        Optional<String> chain = Optional.empty();
        for (Protocol protocol : listen.protocols()) {
            FirewallPacket packet = traffic.packet().apply(protocol.name().toLowerCase(Locale.ROOT));
            chain = firewall.flatMap(rules -> rules.dropping(packet));
            if (chain.isEmpty()) {
                return Optional.empty();
            }
        }
        String protocol = listen.protocols().contains(Protocol.TCP) ? "tcp" : "udp";
        return chain.map(place -> Firewall.isFirewalld(place)
                ? "firewalld drops " + traffic.what() + ": " + firewalldRemedy(traffic, protocol)
                : "the firewall (" + place + ") drops " + traffic.what() + ": accept it there, as with nft insert"
                        + " rule " + place + " " + traffic.rule().replace("PROTOCOL", protocol));
    }

    private String firewalldRemedy(RequiredTraffic traffic, String protocol) {
        FirewallPacket packet = traffic.packet().apply(protocol);
        if (packet.to().isPresent()) {
            // The dropped packet is a target's reply that the kernel forwards. Conntrack marks it as invalid, and
            // firewalld drops invalid packets before any zone rule could accept them. So opening a port cannot help.
            // Instead, the data path must handle the replies before they reach the firewall.
            return "add " + packet.from() + " to :reply-interfaces";
        }
        return firewallCmd(
                packet,
                Stream.of(traffic.ports().split(", *"))
                        .map(ports -> "--add-port=" + ports + "/" + protocol)
                        .collect(Collectors.joining(" ")));
    }

    /**
     * Returns advice if {@code arp_ignore} stops the kernel from answering ARP for a VIP that is assigned to another
     * interface. This matters only if the VIP is in the clients' own subnet.
     */
    private Optional<String> arpIgnored(Listen listen, String name) {
        Optional<IpAddress> vip = listen.address().filter(address -> address.family() == Family.V4);
        if (vip.isEmpty() || addresses.stream().anyMatch(held -> isOnInterface(held, name, vip.get()))) {
            return Optional.empty();
        }
        boolean isNeighbour = addresses.stream()
                .anyMatch(held ->
                        held.interfaceName().equals(name) && held.network().contains(vip.get()));
        return Stream.of("all", name)
                .filter(_ -> isNeighbour)
                .filter(place -> kernel.sysctls()
                        .apply("ipv4/conf/" + place + "/arp_ignore")
                        .matches("[1-8]"))
                .findFirst()
                .flatMap(place -> addresses.stream()
                        .filter(held -> held.address().equals(vip.get()))
                        .findFirst()
                        .map(held -> "net.ipv4.conf." + place
                                + ".arp_ignore keeps this host from answering ARP requests for "
                                + vip.get() + " on " + name + ", because " + held.interfaceName()
                                + " has the address: set it to 0, or move the address to " + name));
    }

    /** Whether the address is on the interface, or on a device on top of it such as keepalived's macvlan. */
    private boolean isOnInterface(Held held, String name, IpAddress address) {
        return held.address().equals(address)
                && (held.interfaceName().equals(name)
                        || kernel.stacked().apply(name).contains(held.interfaceName()));
    }
}
