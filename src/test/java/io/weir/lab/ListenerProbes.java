// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Generates requests for comparing Weir with HAProxy or nginx after a configuration import. The requests cover every
 * port on which either program listens.
 */
final class ListenerProbes {

    /** The maximum number of client addresses or server names to test. A longer list is sampled at even intervals. */
    private static final int MAX_SAMPLE_SIZE = 8;

    private static final List<IpAddress> LOOPBACK = List.of(IpAddress.parse("127.0.0.1"), IpAddress.parse("::1"));

    private record Port(int number, Protocol protocol) {}

    private ListenerProbes() {}

    /**
     * Builds test requests for the ports on which Weir or the original load balancer listens.
     *
     * @param sockets the listening sockets of HAProxy or nginx, as printed by {@code ss}
     */
    static List<ListenerProbe> of(List<String> sockets, Desired imported, ImpliedNetwork network) {
        Map<Port, Set<IpAddress>> ports =
                new TreeMap<>(Comparator.comparing(Port::number).thenComparing(Port::protocol));
        for (String socket : sockets) {
            String[] fields = socket.split("\\s+");
            int colon = fields[4].lastIndexOf(':');
            String address = fields[4].substring(0, colon).replaceAll("[\\[\\]]|%.*", "");
            Port port = new Port(
                    Integer.parseInt(fields[4].substring(colon + 1)),
                    Protocol.valueOf(fields[0].toUpperCase(Locale.ROOT)));
            ports.computeIfAbsent(port, _ -> new LinkedHashSet<>())
                    .addAll(Stream.of(address.replace("*", "0.0.0.0 ::").split(" "))
                            .map(IpAddress::parse)
                            .toList());
        }
        imported.proxies()
                .forEach(proxy -> proxy.listen().ports().forEach(range -> {
                    ports.keySet().removeIf(port -> port.number() > range.first() && port.number() < range.last());
                    for (Protocol protocol : proxy.listen().protocols()) {
                        ports.computeIfAbsent(new Port(range.first(), protocol), _ -> new LinkedHashSet<>())
                                .addAll(proxy.listen().addresses());
                    }
                }));
        List<ListenerProbe> probes = new ArrayList<>();
        ports.forEach((port, addresses) -> Stream.of(ImpliedSite.BALANCER, LOOPBACK, addresses)
                .flatMap(group -> group.stream())
                .filter(address -> !address.isUnspecified())
                .distinct()
                .forEach(address -> addProbes(port, address, isListeningOn(addresses, address), network, probes)));
        return probes;
    }

    private static boolean isListeningOn(Set<IpAddress> sockets, IpAddress address) {
        return sockets.stream()
                .anyMatch(bound ->
                        bound.equals(address) || (bound.isUnspecified() && bound.family() == address.family()));
    }

    private static void addProbes(
            Port port, IpAddress address, boolean isListener, ImpliedNetwork network, List<ListenerProbe> probes) {
        List<List<IpAddress>> clients = new ArrayList<>();
        boolean isV4 = ImpliedSite.isV4(address);
        if (!address.isLoopback()) {
            if (isV4) {
                clients.add(ImpliedSite.MANY_CLIENTS);
            }
            clients.add(List.of(ImpliedSite.CLIENT.get(isV4 ? 0 : 1)));
            sample(network.clients.stream()
                            .filter(client -> client.family() == address.family())
                            .toList())
                    .forEach(client -> clients.add(List.of(client)));
        }
        // Also connect from the load balancer itself.
        clients.add(List.of(address));
        clients.forEach(sources ->
                probes.add(new ListenerProbe(sources, address, port.number(), port.protocol(), Optional.empty())));
        if (isListener && port.protocol() == Protocol.TCP && !network.serverNames.isEmpty()) {
            Stream.concat(
                            sample(List.copyOf(network.serverNames))
                                    .flatMap(name -> Stream.of(name, "a." + name, "b.a." + name)),
                            Stream.of("unknown.invalid"))
                    .forEach(name -> probes.add(new ListenerProbe(
                            clients.getFirst(), address, port.number(), Protocol.TCP, Optional.of(name))));
        }
    }

    private static <T> Stream<T> sample(List<T> items) {
        int count = Math.min(items.size(), MAX_SAMPLE_SIZE);
        return IntStream.range(0, count).mapToObj(i -> items.get(i * items.size() / count));
    }
}
