package io.weir.node.host;

import io.weir.dataplane.host.Sysctls;
import io.weir.linux.KernelException;
import io.weir.linux.net.NetfilterChains;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.node.host.FilterChecks.Service;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Warns if IP forwarding lets clients reach the targets directly.
 *
 * @param passes tests whether the firewall accepts a packet
 * @param caveat text that starts the warning, such as "unless a firewall rule stops them"; may be empty
 */
record ExposedTargets(Predicate<FirewallPacket> passes, String caveat, Predicate<String> hasInterface) {

    private static final int MAX_LISTED = 3;

    /** The files that list the legacy iptables tables in use. The rules of such tables are invisible to nft. */
    private static final List<Path> LEGACY_TABLES = List.of(
            Path.of("/proc/thread-self/net/ip_tables_names"), Path.of("/proc/thread-self/net/ip6_tables_names"));

    /** @param firewall the rules of this thread's network namespace; empty if nft cannot list them */
    static ExposedTargets forFirewall(Optional<Firewall> firewall) {
        Predicate<String> hasInterface = name -> NetworkInterfaces.index(name).isPresent();
        if (!LEGACY_TABLES.stream().allMatch(ExposedTargets::isEmpty)) {
            return new ExposedTargets(_ -> false, "", hasInterface);
        }
        if (firewall.isPresent()) {
            return new ExposedTargets(firewall.get()::passes, "", hasInterface);
        }
        // The nft command is unavailable, so get a summary of the chains from netlink.
        try {
            List<NetfilterChains.Chain> chains = NetfilterChains.ofForwardedPackets();
            boolean isOpen = chains.stream().noneMatch(NetfilterChains.Chain::drops);
            boolean hasRules = chains.stream().anyMatch(NetfilterChains.Chain::hasRules);
            String caveat = hasRules ? "unless a firewall rule stops them (nft cannot list the rules), " : "";
            return new ExposedTargets(_ -> isOpen, caveat, hasInterface);
        } catch (KernelException notPermitted) {
            return new ExposedTargets(_ -> false, "", hasInterface);
        }
    }

    private static boolean isEmpty(Path names) {
        try {
            return !Files.exists(names) || Files.readString(names).isBlank();
        } catch (IOException unreadable) {
            return false;
        }
    }

    /** @param paths the outgoing interface of each remote target */
    Optional<Finding> check(List<Service> services, Map<Endpoint, String> paths) {
        Set<String> ingress = new TreeSet<>();
        Set<IpAddress> exposed = new TreeSet<>();
        for (Service service : services) {
            for (String name : service.listen().interfaces()) {
                for (Endpoint target : service.targets()) {
                    if (isExposed(name, target, paths)) {
                        ingress.add(name);
                        exposed.add(target.address());
                    }
                }
            }
        }
        return exposed.isEmpty() ? Optional.empty() : Optional.of(warning(ingress, exposed));
    }

    private boolean isExposed(String ingress, Endpoint target, Map<Endpoint, String> paths) {
        String egress = paths.get(target);
        return egress != null
                && !egress.equals(ingress)
                && !ingress.equals(Sysctls.LOOPBACK)
                && hasInterface.test(ingress)
                && !target.address().isLinkLocal()
                && !target.address().isLoopback()
                && passes.test(FirewallPacket.forwarded(target.address().family(), ingress, egress));
    }

    private Finding warning(Set<String> ingress, Set<IpAddress> exposed) {
        String targets =
                exposed.stream().limit(MAX_LISTED).map(IpAddress::toString).collect(Collectors.joining(", "));
        int omitted = exposed.size() - MAX_LISTED;
        return Finding.warning(caveat + "hosts on " + String.join(", ", ingress) + " reach every port of " + targets
                + (omitted > 0 ? " and " + omitted + " more" : "")
                + " directly, because Weir enables IP forwarding: set :protect-targets true, or use the firewall rules in"
                + " /usr/share/doc/weir/docs/firewall.md");
    }
}
