// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.engine.facts.Listing;
import io.weir.engine.facts.Listing.Member;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Target;
import io.weir.probe.NameResolver.ServiceAnswer.Service;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Converts the content of a target file or of a DNS answer to a list of targets; see {@link Listing}. */
final class Entries {

    private static final Comparator<Member> ORDER = Comparator.comparingInt(Member::tier)
            .thenComparing(Member::endpoint)
            .thenComparing(Member::weight, Comparator.reverseOrder())
            .thenComparing(member -> member.host().orElse(""));

    private Entries() {}

    /** One listed target. If it has no {@code addresses}, they come from looking up its {@code host}. */
    record Entry(Optional<String> host, List<IpAddress> addresses, int port, int weight, int tier) {}

    static List<Entry> ofFile(List<Target> targets) {
        return targets.stream()
                .map(target -> switch (target.destination()) {
                    case Destination.Fixed(Endpoint endpoint) ->
                        new Entry(Optional.empty(), List.of(endpoint.address()), endpoint.port(), target.weight(), 0);
                    case Destination.Named named ->
                        new Entry(Optional.of(named.host()), List.of(), named.port(), target.weight(), 0);
                })
                .toList();
    }

    static List<Entry> ofServices(List<Service> services, Map<String, List<IpAddress>> previousAddresses) {
        List<Entry> entries = new ArrayList<>();
        int tier = 0;
        for (List<Service> samePriority : services.stream()
                .collect(Collectors.groupingBy(Service::priority, TreeMap::new, Collectors.toList()))
                .values()) {
            int maxWeight =
                    samePriority.stream().mapToInt(Service::weight).max().orElse(0);
            boolean hasZero = samePriority.stream().anyMatch(service -> service.weight() == 0);
            for (Service service : samePriority) {
                // An SRV answer can omit some of a host's addresses. If a whole address family is missing, discard the
                // addresses, so that the host is resolved separately.
                boolean hasAllFamilies = families(service.addresses())
                        .containsAll(families(previousAddresses.getOrDefault(service.host(), List.of())));
                List<IpAddress> addresses = hasAllFamilies ? service.addresses() : List.of();
                int weight = hasZero ? adjustForZero(service.weight(), maxWeight) : service.weight();
                entries.add(new Entry(Optional.of(service.host()), addresses, service.port(), weight, tier));
            }
            tier++;
        }
        return entries;
    }

    /** Scales SRV weights so that weight 0 still gets a little traffic (RFC 2782). */
    private static int adjustForZero(int weight, int maxWeight) {
        return maxWeight == 0
                ? Listing.DEFAULT_WEIGHT
                : Math.max(1, weight * Math.ceilDiv(Listing.DEFAULT_WEIGHT, maxWeight));
    }

    private static Set<IpAddress.Family> families(List<IpAddress> addresses) {
        return addresses.stream().map(IpAddress::family).collect(Collectors.toSet());
    }

    /** Returns one member per endpoint. Among duplicates, the best SRV priority wins, and then the highest weight. */
    static List<Member> members(List<Entry> entries, Function<String, List<IpAddress>> resolver) {
        List<Member> members = new ArrayList<>();
        for (Entry entry : entries) {
            for (IpAddress address :
                    entry.addresses().isEmpty() ? resolver.apply(entry.host().orElseThrow()) : entry.addresses()) {
                Endpoint endpoint = new Endpoint(address, Optional.empty(), entry.port());
                members.add(new Member(endpoint, entry.weight(), entry.tier(), entry.host()));
            }
        }
        members.sort(ORDER);
        Set<Endpoint> seen = new HashSet<>();
        members.removeIf(member -> !seen.add(member.endpoint()));
        return List.copyOf(members);
    }
}
