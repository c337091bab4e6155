// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.config.setup.Network.IfAddress;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Proxy;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Expands the configured listeners for this host. A listener with several VIPs is split into one listener per VIP. If a
 * listener names no interfaces, Weir chooses suitable ones on this host.
 */
public final class HostListeners {
    private HostListeners() {}

    /**
     * Returns the subnets of each Ethernet interface that has an address. An interface without a subnet has one /32 or
     * /128 instead.
     */
    public static Map<String, Set<Cidr>> networks() {
        Map<String, Set<Cidr>> networks = HostAddresses.assignedTo(HostAddresses.ethernetLinks()).stream()
                .filter(assigned -> !assigned.address().isLinkLocal())
                .collect(Collectors.groupingBy(
                        IfAddress::interfaceName, Collectors.mapping(IfAddress::network, Collectors.toSet())));
        networks.replaceAll((_, prefixes) -> subnetsOrOneHostPrefix(prefixes));
        return networks;
    }

    /**
     * Drops the /32 and /128 prefixes. Each VIP can add one, and every listener would have to search them all. If there
     * is no subnet, one host prefix stays, to show that the interface has an address.
     */
    private static Set<Cidr> subnetsOrOneHostPrefix(Set<Cidr> prefixes) {
        Set<Cidr> subnets = prefixes.stream()
                .filter(prefix -> !prefix.equals(Cidr.of(prefix.address())))
                .collect(Collectors.toSet());
        return subnets.isEmpty() ? Set.of(Collections.min(prefixes, Comparator.comparing(Cidr::address))) : subnets;
    }

    public static Desired expand(Desired desired) {
        return new Desired(expand(desired.proxies().stream()).toList(), desired.settings());
    }

    public static Stream<Proxy> expand(Stream<Proxy> proxies) {
        List<Proxy> all = proxies.toList();
        Map<String, Set<Cidr>> networks =
                all.stream().anyMatch(proxy -> proxy.listen().interfaces().isEmpty()) ? networks() : Map.of();
        return all.stream()
                .flatMap(proxy -> expand(proxy.listen(), networks)
                        .map(listen -> listen.equals(proxy.listen()) ? proxy : proxy.withListen(listen)));
    }

    private static Stream<Listen> expand(Listen listen, Map<String, Set<Cidr>> networks) {
        if (listen.addresses().size() > 1) {
            return listen.addresses().stream().flatMap(vip -> expand(listen.withAddresses(List.of(vip)), networks));
        }
        return Stream.of(listen.withInterfaces(listen.interfacesAmong(networks)));
    }

    /**
     * Undoes {@link #expand}, which splits a proxy into one copy per VIP. Affects only proxies that translate between
     * IPv4 and IPv6.
     */
    static Stream<Proxy> mergeCrossFamily(Stream<Proxy> expanded) {
        Map<String, List<Proxy>> byName =
                expanded.collect(Collectors.groupingBy(Proxy::name, LinkedHashMap::new, Collectors.toList()));
        return byName.values().stream().flatMap(parts -> {
            if (parts.stream().noneMatch(Proxy::crossesFamilies)) {
                return parts.stream();
            }
            // Keep all VIPs in one proxy. A connection to the IPv6 VIP may use the IPv4 VIP as its NAT source address.
            List<IpAddress> vips = new ArrayList<>();
            parts.forEach(part -> vips.addAll(part.listen().addresses()));
            Proxy first = parts.getFirst();
            return Stream.of(first.withListen(first.listen().withAddresses(vips)));
        });
    }

    public static Set<String> interfaces(Desired desired) {
        return expand(desired.proxies().stream())
                .flatMap(proxy -> proxy.listen().interfaces().stream())
                .collect(Collectors.toUnmodifiableSet());
    }
}
