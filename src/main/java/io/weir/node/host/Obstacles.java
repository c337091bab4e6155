package io.weir.node.host;

import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.OwnAddresses;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Finds settings of this host that stop traffic for certain, and says how to correct them. The firewall matters only for
 * packets that the kernel's stack carries: those for targets on this host, and replies that arrive by an interface without
 * the data path. All others pass it by.
 */
public final class Obstacles {

    static final int MOST = 20;

    private final Optional<Firewall> firewall;
    private final List<Held> addresses;
    private final Function<String, String> sysctls;

    /**
     * @param network the address with the prefix of its link
     * @param below the interfaces that its own one is stacked on
     */
    record Held(String interfaceName, IpAddress address, Cidr network, Set<String> below) {}

    /** What a proxy listens on, and the targets it sends to. */
    public record Service(Listen listen, Set<Endpoint> targets) {}

    /** @param sysctls values below /proc/sys/net; empty if absent */
    Obstacles(Optional<Firewall> firewall, List<Held> addresses, Function<String, String> sysctls) {
        this.firewall = firewall;
        this.addresses = List.copyOf(addresses);
        this.sysctls = sysctls;
    }

    /** Reads the settings of the calling thread's network namespace. */
    public static Obstacles ofThisHost() {
        List<NetworkLink> links = NetworkLink.all();
        Map<Integer, Set<String>> below = new HashMap<>();
        links.forEach(link -> link.above(links)
                .forEach(upper -> below.computeIfAbsent(upper.index(), _ -> new HashSet<>())
                        .add(link.name())));
        List<Held> held = new ArrayList<>();
        for (OwnAddresses.Held own : OwnAddresses.held()) {
            IpAddress address = IpAddress.ofBytes(own.address());
            Cidr network = new Cidr(address, own.prefixLength());
            Set<String> lower = below.getOrDefault(own.interfaceIndex(), Set.of());
            NetworkInterfaces.name(own.interfaceIndex())
                    .ifPresent(name -> held.add(new Held(name, address, network, lower)));
        }
        return new Obstacles(Firewall.ofThisHost(), held, Obstacles::sysctl);
    }

    /** What passes the same firewall although it should not. */
    public ExposedTargets exposedTargets() {
        return ExposedTargets.behind(firewall);
    }

    static String sysctl(String name) {
        try {
            return Files.readString(Path.of("/proc/sys/net", name)).strip();
        } catch (IOException absent) {
            return "";
        }
    }

    /**
     * The obstacles in the way of these services, one line each.
     *
     * @param paths the interface that leads to each target
     * @param catchesReplies whether the data path takes replies that arrive by an interface
     */
    public List<String> of(List<Service> services, Map<Endpoint, String> paths, Predicate<String> catchesReplies) {
        Set<IpAddress> own = new HashSet<>();
        addresses.forEach(held -> own.add(held.address()));
        return services.stream()
                .flatMap(service -> service.listen().interfaces().stream()
                        .flatMap(from -> Stream.concat(
                                unanswered(service.listen(), from).stream(),
                                service.targets().stream()
                                        .sorted()
                                        .flatMap(target -> target.address().isLoopback()
                                                        || own.contains(target.address())
                                                ? dropped(service, arriving(from, service.listen(), target)).stream()
                                                : Optional.ofNullable(paths.get(target))
                                                        .filter(catchesReplies.negate())
                                                        .flatMap(by -> dropped(
                                                                service, replying(by, service.listen(), from, target)))
                                                        .stream()))))
                .distinct()
                .limit(MOST)
                .toList();
    }

    /** What to do if the firewall drops the calls of peers that arrive by an interface. */
    public Optional<String> ofPeers(String from, Family family, int port) {
        return droppedInput(
                "the calls of peers",
                "tcp dport " + port,
                new FirewallPacket(
                        "input",
                        family,
                        Protocol.TCP,
                        from,
                        Optional.empty(),
                        Optional.empty(),
                        Optional.of(port),
                        "new"));
    }

    /** What to do if the firewall drops VRRP adverts: then both nodes take the VIPs. */
    public Optional<String> ofAdverts(String from, Family family) {
        return droppedInput(
                "VRRP adverts",
                "meta l4proto 112",
                new FirewallPacket(
                        "input", family, "vrrp", from, Optional.empty(), Optional.empty(), Optional.empty(), "new"));
    }

    private Optional<String> droppedInput(String what, String match, FirewallPacket packet) {
        return firewall.flatMap(rules -> rules.dropping(packet))
                .map(place ->
                        "the firewall (" + place + ") drops " + what + ": accept them there, as with nft insert rule "
                                + place + " iifname \"" + packet.from() + "\" " + match + " accept");
    }

    /** @param what the target's packets, as in "what clients send to the target 127.0.0.1:8080" */
    private record Need(String what, String rule, Function<Protocol, FirewallPacket> packet) {}

    private static Need arriving(String from, Listen listen, Endpoint target) {
        // The data path hands packets for ::1 to lo.
        boolean isByLoopback =
                target.address().family() == Family.V6 && target.address().isLoopback();
        String by = isByLoopback ? "lo" : from;
        return new Need(
                "what clients send to the target " + target + " on this host",
                "iifname \"" + by + "\" PROTOCOL dport " + ports(listen, target) + " accept",
                protocol -> new FirewallPacket(
                        "input",
                        target.address().family(),
                        protocol,
                        by,
                        Optional.empty(),
                        Optional.empty(),
                        Optional.of(target.orPort(listen.port()).port()),
                        "new"));
    }

    /** The kernel has not seen the packets of the other direction. */
    private static Need replying(String by, Listen listen, String to, Endpoint target) {
        return new Need(
                "the replies of the target " + target + ", which the data path does not take on " + by,
                "iifname \"" + by + "\" PROTOCOL sport " + ports(listen, target) + " accept",
                protocol -> new FirewallPacket(
                        "forward",
                        target.address().family(),
                        protocol,
                        by,
                        Optional.of(to),
                        Optional.of(target.orPort(listen.port()).port()),
                        Optional.empty(),
                        protocol == Protocol.TCP ? "invalid" : "new"));
    }

    /** The target's ports as nft takes them. Of several, the packet that is tried has the first. */
    private static String ports(Listen listen, Endpoint target) {
        String ports = target.hasPort() ? target.portText() : listen.portsText();
        return ports.contains(",") ? "{ " + ports + " }" : ports;
    }

    /** A listener of both protocols often serves only one. So it counts as stopped when both are. */
    private Optional<String> dropped(Service service, Need need) {
        Optional<String> chain = Optional.empty();
        for (Protocol protocol : service.listen().protocols()) {
            chain = firewall.flatMap(rules -> rules.dropping(need.packet().apply(protocol)));
            if (chain.isEmpty()) {
                return Optional.empty();
            }
        }
        String protocol = service.listen().protocols().contains(Protocol.TCP) ? "tcp" : "udp";
        return chain.map(
                place -> "the firewall (" + place + ") drops " + need.what() + ": accept it there, as with nft insert"
                        + " rule " + place + " " + need.rule().replace("PROTOCOL", protocol.toLowerCase(Locale.ROOT)));
    }

    /**
     * With {@code arp_ignore}, the kernel does not tell the MAC address for a VIP that another interface holds. That matters
     * where clients ask for it, because the VIP is of their own network.
     */
    private Optional<String> unanswered(Listen listen, String name) {
        Optional<IpAddress> vip = listen.address().filter(address -> address.family() == Family.V4);
        if (vip.isEmpty() || addresses.stream().anyMatch(held -> isAt(held, name, vip.get()))) {
            return Optional.empty();
        }
        boolean isNeighbour = addresses.stream()
                .anyMatch(held ->
                        held.interfaceName().equals(name) && held.network().contains(vip.get()));
        return Stream.of("all", name)
                .filter(_ -> isNeighbour)
                .filter(place ->
                        sysctls.apply("ipv4/conf/" + place + "/arp_ignore").matches("[1-8]"))
                .findFirst()
                .flatMap(place -> addresses.stream()
                        .filter(held -> held.address().equals(vip.get()))
                        .findFirst()
                        .map(held -> "net.ipv4.conf." + place
                                + ".arp_ignore keeps this host from answering ARP requests for "
                                + vip.get() + " on " + name + ", because " + held.interfaceName()
                                + " has the address: set it to 0, or move the address to " + name));
    }

    /** A device on top of the interface answers for itself, as the macvlan of keepalived does. */
    private static boolean isAt(Held held, String name, IpAddress address) {
        return (held.interfaceName().equals(name) || held.below().contains(name))
                && held.address().equals(address);
    }
}
