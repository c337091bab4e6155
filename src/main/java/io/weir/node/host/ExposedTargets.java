package io.weir.node.host;

import io.weir.linux.KernelException;
import io.weir.linux.net.NetfilterChains;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.node.host.Obstacles.Service;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Warns about targets that clients can reach directly, on any port. Such access is possible because Weir enables IP
 * forwarding. If it is unknown whether a firewall blocks that traffic, the warning gets a caveat or is omitted.
 *
 * @param passes tests whether the firewall lets a packet through
 * @param caveat the text that precedes the warning if the firewall's effect is uncertain
 * @param interfaces tests whether this host has an interface with a given name
 */
public record ExposedTargets(Predicate<FirewallPacket> passes, String caveat, Predicate<String> interfaces) {

    private static final String LOOPBACK = "lo";
    private static final int MAX_LISTED = 3;

    /** The files that list the legacy iptables tables in use. The rules of such tables are invisible to nft. */
    private static final List<Path> LEGACY = List.of(
            Path.of("/proc/thread-self/net/ip_tables_names"), Path.of("/proc/thread-self/net/ip6_tables_names"));

    /**
     * Creates the check for the calling thread's network namespace.
     *
     * @param firewall the rules; empty if nft could not list them
     */
    static ExposedTargets behind(Optional<Firewall> firewall) {
        Predicate<String> interfaces = name -> NetworkInterfaces.index(name).isPresent();
        if (!LEGACY.stream().allMatch(ExposedTargets::isEmpty)) {
            return new ExposedTargets(_ -> false, "", interfaces);
        }
        return firewall.map(rules -> new ExposedTargets(rules::passes, "", interfaces))
                .orElseGet(() -> withoutNft(interfaces));
    }

    /** The fallback if nft is unavailable. Asks netlink for each firewall chain's policy and whether it has rules. */
    private static ExposedTargets withoutNft(Predicate<String> interfaces) {
        try {
            List<NetfilterChains.Chain> chains = NetfilterChains.ofForwardedPackets();
            boolean isOpen = chains.stream().noneMatch(NetfilterChains.Chain::drops);
            boolean hasRules = chains.stream().anyMatch(NetfilterChains.Chain::hasRules);
            return new ExposedTargets(
                    _ -> isOpen,
                    hasRules ? "unless a firewall rule stops them (nft cannot list the rules), " : "",
                    interfaces);
        } catch (KernelException notPermitted) {
            return new ExposedTargets(_ -> false, "", interfaces);
        }
    }

    private static boolean isEmpty(Path names) {
        try {
            return !Files.exists(names) || Files.readString(names).isBlank();
        } catch (IOException unreadable) {
            return false;
        }
    }

    /**
     * Returns a warning if clients can bypass the listeners and reach a target directly, through IP forwarding.
     *
     * @param paths the outgoing interface of each remote target
     */
    public Optional<Finding> of(List<Service> services, Map<Endpoint, String> paths) {
        Set<String> from = new TreeSet<>();
        Set<IpAddress> exposed = new TreeSet<>();
        for (Service service : services) {
            for (String name : service.listen().interfaces()) {
                service.targets().stream()
                        .filter(target -> isExposed(name, target, paths))
                        .forEach(target -> {
                            from.add(name);
                            exposed.add(target.address());
                        });
            }
        }
        return exposed.isEmpty() ? Optional.empty() : Optional.of(warning(from, List.copyOf(exposed)));
    }

    /** Whether clients on the interface {@code from} can reach the target directly through IP forwarding. */
    private boolean isExposed(String from, Endpoint target, Map<Endpoint, String> paths) {
        String to = paths.get(target);
        return to != null
                && !to.equals(from)
                && !from.equals(LOOPBACK)
                && interfaces.test(from)
                && !target.address().isLinkLocal()
                && !target.address().isLoopback()
                && passes.test(FirewallPacket.forwarded(target.address().family(), from, to));
    }

    private Finding warning(Set<String> from, List<IpAddress> exposed) {
        String targets = String.join(
                ", ",
                exposed.stream().limit(MAX_LISTED).map(IpAddress::toString).toList());
        int more = exposed.size() - MAX_LISTED;
        return Finding.warning(caveat + "hosts on " + String.join(", ", from) + " reach every port of " + targets
                + (more > 0 ? " and " + more + " more" : "")
                + " past the listeners, because Weir enables IP forwarding: set :protect-targets true, or use the firewall rules in"
                + " /usr/share/doc/weir/docs/firewall.md");
    }
}
