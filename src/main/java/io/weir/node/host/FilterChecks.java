package io.weir.node.host;

import io.weir.config.setup.Network;
import io.weir.config.setup.Network.IfAddress;
import io.weir.model.Cluster;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.node.vip.KeepalivedFile;
import java.net.InetSocketAddress;
import java.util.ArrayList;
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
 * Finds host settings that are certain to block traffic, and suggests fixes.
 *
 * <p>Weir mostly bypasses the firewall, so firewall rules matter for only two kinds of balanced traffic: packets to
 * targets on this host, and replies that arrive on an interface where Weir is not attached.
 */
public record FilterChecks(Optional<Firewall> firewall, List<IfAddress> addresses, Forwarding forwarding) {

    static final int MAX_FINDINGS = 20;

    private static final int BFD_PORT = 3784;

    public record Service(Listen listen, Set<Endpoint> targets) {}

    /** Reads the firewall, addresses and forwarding settings of the calling thread's network namespace. */
    public static FilterChecks ofThisHost() {
        return new FilterChecks(Firewall.ofThisHost(), HostAddresses.assigned(), Forwarding.ofThisHost());
    }

    /** Whether the firewall filters forwarded packets. If not, callers need not look up the routes to the targets. */
    boolean mayDropReplies() {
        return firewall.filter(rules -> rules.hasChainAt("forward")).isPresent();
    }

    /**
     * Returns one problem for each host setting that blocks these services.
     *
     * @param paths the interface that leads to each target
     * @param handlesReplies whether the data path handles replies on an interface
     */
    public List<Finding> check(List<Service> services, Map<Endpoint, String> paths, Predicate<String> handlesReplies) {
        Set<IpAddress> local = addresses.stream().map(IfAddress::address).collect(Collectors.toSet());
        Set<String> problems = new LinkedHashSet<>();
        for (Service service : services) {
            Listen listen = service.listen();
            for (String iif : listen.interfaces()) {
                listen.address().flatMap(vip -> arpIgnored(vip, iif)).ifPresent(problems::add);
                for (Endpoint target : new TreeSet<>(service.targets())) {
                    String via = paths.get(target);
                    if (problems.size() >= MAX_FINDINGS) {
                        break;
                    } else if (target.address().isLoopback() || local.contains(target.address())) {
                        droppedRequests(listen, iif, target).ifPresent(problems::add);
                    } else if (via != null && !handlesReplies.test(via)) {
                        droppedReplies(listen, via, iif, target).ifPresent(problems::add);
                    }
                }
            }
        }
        return problems.stream().limit(MAX_FINDINGS).map(Finding::problem).toList();
    }

    public List<Finding> checkPeers(Cluster cluster, Network network) {
        return cluster.seeds().stream()
                .flatMap(seed -> Stream.ofNullable(new InetSocketAddress(seed.host(), seed.port()).getAddress()))
                .map(IpAddress::of)
                .flatMap(peer -> network.interfaceTo(peer).stream()
                        .flatMap(via -> checkPeers(via, peer.family(), cluster.bindPort()).stream()))
                .toList();
    }

    Optional<Finding> checkPeers(String iif, Family family, int port) {
        return droppedInput("connections from peers", FirewallPacket.input(family, "tcp", iif, Optional.of(port)))
                .map(Finding::problem);
    }

    /** Checks that the firewall accepts VRRP adverts. Each instance uses IPv4 or IPv6, depending on its first VIP. */
    public List<Finding> checkAdverts(KeepalivedFile file) {
        List<Finding> findings = new ArrayList<>();
        file.interfaces()
                .forEach((instance, link) -> file.instances().entrySet().stream()
                        .filter(vip -> vip.getValue().equals(instance))
                        .findFirst()
                        .flatMap(vip -> checkAdverts(link, vip.getKey().family()))
                        .ifPresent(findings::add));
        return findings;
    }

    /** Reports a firewall that drops VRRP advertisements, which would make two nodes take the same VIPs. */
    Optional<Finding> checkAdverts(String iif, Family family) {
        return droppedInput("VRRP adverts", FirewallPacket.input(family, "vrrp", iif, Optional.empty()))
                .map(Finding::problem);
    }

    /**
     * Checks that the firewall accepts BFD packets on the listening interfaces, where the routers are assumed to be.
     */
    public List<Finding> checkBfd(Desired desired) {
        return HostListeners.interfaces(desired).stream()
                .flatMap(name -> Stream.of(Family.values()).flatMap(family -> checkBfd(name, family).stream()))
                .toList();
    }

    /** Warns if the firewall drops incoming BFD packets. */
    Optional<Finding> checkBfd(String iif, Family family) {
        FirewallPacket packet = FirewallPacket.input(family, "udp", iif, Optional.of(BFD_PORT));
        return droppedInput("the routers' BFD packets", packet).map(Finding::warning);
    }

    private Optional<String> droppedInput(String traffic, FirewallPacket packet) {
        String port = packet.destinationPort().map(String::valueOf).orElse("");
        return firewall.flatMap(rules -> rules.droppingChain(packet))
                .map(chain -> advice(chain, traffic, "them", packet, port));
    }

    private Optional<String> droppedRequests(Listen listen, String iif, Endpoint target) {
        Family family = target.address().family();
        // Packets for ::1 reach the firewall on lo, because the data path redirects them there.
        String via = family == Family.V6 && target.address().isLoopback() ? "lo" : iif;
        Optional<Integer> port = Optional.of(target.orPort(listen.port()).port());
        String traffic = "client traffic to the target " + target + " on this host";
        return dropAdvice(listen, target, traffic, protocol -> FirewallPacket.input(family, protocol, via, port));
    }

    /**
     * Returns advice if the firewall would drop a target's replies. The client's packets bypass conntrack, so a rule
     * that accepts "established" traffic does not match the replies.
     */
    private Optional<String> droppedReplies(Listen listen, String via, String oif, Endpoint target) {
        Family family = target.address().family();
        Optional<Integer> port = Optional.of(target.orPort(listen.port()).port());
        String traffic = "the replies of the target " + target + ", which the data path does not handle on " + via;
        return dropAdvice(listen, target, traffic, protocol -> {
            String state = protocol.equals("tcp") ? "invalid" : "new";
            return new FirewallPacket(
                    "forward", family, protocol, via, Optional.of(oif), port, Optional.empty(), state);
        });
    }

    /**
     * Returns advice if the firewall drops every protocol that the listener uses.
     *
     * @param sample builds a test packet for "tcp" or "udp"
     */
    private Optional<String> dropAdvice(
            Listen listen, Endpoint target, String traffic, Function<String, FirewallPacket> sample) {
        Optional<String> chain = Optional.empty();
        for (Protocol protocol : listen.protocols()) {
            FirewallPacket packet = sample.apply(protocol.name().toLowerCase(Locale.ROOT));
            chain = firewall.flatMap(rules -> rules.droppingChain(packet));
            // Do not warn if the firewall lets either TCP or UDP through. Clients often need only one of them.
            if (chain.isEmpty()) {
                return Optional.empty();
            }
        }
        FirewallPacket packet = sample.apply(listen.protocols().contains(Protocol.TCP) ? "tcp" : "udp");
        String ports = target.hasPort() ? target.portText() : listen.portsText();
        return chain.map(name -> advice(name, traffic, "it", packet, ports));
    }

    /** @param ports the ports and ranges to open, separated by commas; ignored for VRRP */
    private String advice(String chain, String traffic, String pronoun, FirewallPacket packet, String ports) {
        if (Firewall.isFirewalld(chain)) {
            return "firewalld drops " + traffic + ": " + firewalldFix(packet, ports);
        }
        String field = packet.protocol() + (packet.sourcePort().isPresent() ? " sport " : " dport ");
        String value = ports.contains(",") ? "{ " + ports + " }" : ports;
        String match = packet.protocol().equals("vrrp") ? "meta l4proto 112" : field + value;
        return "the firewall (" + chain + ") drops " + traffic + ": accept " + pronoun
                + " there, as with nft insert rule " + chain + " iifname \"" + packet.iif() + "\" " + match
                + " accept";
    }

    private String firewalldFix(FirewallPacket packet, String ports) {
        if (packet.oif().isPresent()) {
            // This is a reply from a target. firewalld drops it because conntrack never saw the request. Suggest
            // :reply-interfaces, which bypasses firewalld.
            return "add " + packet.iif() + " to :reply-interfaces";
        }
        String options = Stream.of(ports.split(","))
                .map(range -> "--add-port=" + range + "/" + packet.protocol())
                .collect(Collectors.joining(" "));
        Optional<String> zone = firewall.flatMap(rules -> rules.firewalldZone(packet));
        return "firewall-cmd --permanent "
                + zone.map(name -> "--zone=" + name + " ").orElse("")
                + (packet.protocol().equals("vrrp") ? "--add-protocol=vrrp" : options) + " && firewall-cmd --reload";
    }

    /**
     * Warns if the sysctl {@code arp_ignore} keeps this host from answering ARP requests for a VIP. This can happen if
     * the requests arrive on one interface, such as eth0, but the VIP is assigned to another, such as lo.
     */
    private Optional<String> arpIgnored(IpAddress vip, String name) {
        List<String> holders = interfacesWith(held -> held.address().equals(vip));
        if (vip.family() != Family.V4
                || holders.isEmpty()
                || holders.contains(name)
                // Do not warn if the VIP is on a child interface, such as a macvlan.
                || forwarding.upperDevices().apply(name).stream().anyMatch(holders::contains)
                || !interfacesWith(held -> held.network().contains(vip)).contains(name)) {
            return Optional.empty();
        }
        for (String scope : List.of("all", name)) {
            if (forwarding.sysctls().apply("ipv4/conf/" + scope + "/arp_ignore").matches("[1-8]")) {
                return Optional.of("net.ipv4.conf." + scope + ".arp_ignore keeps this host from answering ARP requests"
                        + " for " + vip + " on " + name + ", because " + holders.getFirst()
                        + " has the address: set it to 0, or move the address to " + name);
            }
        }
        return Optional.empty();
    }

    private List<String> interfacesWith(Predicate<IfAddress> filter) {
        return addresses.stream().filter(filter).map(IfAddress::interfaceName).toList();
    }
}
