package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.config.setup.Network;
import io.weir.config.setup.Network.IfAddress;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.node.host.Finding;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Checks that each backend's route to the clients goes through this host.
 *
 * @param unreachable called for each backend that does not answer ARP or neighbour discovery
 */
record RouteChecks(
        Network network, List<IfAddress> addresses, Vrrp vrrp, boolean hasPeers, Consumer<Endpoint> unreachable) {

    /** Source addresses for simulated clients behind routers, from the documentation ranges (RFC 5737, RFC 3849). */
    private static final List<IpAddress> REMOTE_CLIENTS = Stream.of(
                    "203.0.113.119", "198.51.100.119", "2001:db8:ffff:119::1")
            .map(IpAddress::parse)
            .toList();

    /** The first port above Linux's ephemeral range. */
    private static final int FIRST_PORT = 61_000;

    /**
     * The SYN probes for one backend.
     *
     * @param nic the outgoing interface
     * @param direct sent from this host's address
     * @param clients sent from client addresses
     */
    private record ProbeSet(Backend backend, String nic, Optional<SynProbe> direct, List<SynProbe> clients) {}

    /** Checks the return route of each backend, except for backends that run on this host. */
    List<Finding> examine(List<Backend> backends) {
        List<ProbeSet> probeSets = backends.stream()
                .flatMap(backend -> network.interfaceTo(backend.endpoint()).map(nic -> plan(backend, nic)).stream())
                .toList();
        Map<SynProbe, String> probes = new HashMap<>();
        probeSets.forEach(set -> Stream.concat(set.direct().stream(), set.clients().stream())
                .forEach(probe -> probes.put(probe, set.nic())));
        Map<SynProbe, Set<String>> arrivals = SynProbe.replyInterfaces(probes);
        return probeSets.stream().map(set -> evaluate(set, arrivals)).toList();
    }

    private ProbeSet plan(Backend backend, String nic) {
        Family family = backend.address().family();
        int port = ThreadLocalRandom.current().nextInt(FIRST_PORT, 1 << 16);
        Function<IpAddress, SynProbe> probeFrom = client -> new SynProbe(client, port, backend.endpoint());
        var listening = backend.proxy().listen().interfaces();
        Optional<IpAddress> onLink = localAddress(family, name -> !name.equals(nic) && listening.contains(name));
        Optional<IpAddress> remote = REMOTE_CLIENTS.stream()
                .filter(client ->
                        client.family() == family && network.interfaceTo(client).isPresent())
                .filter(client ->
                        addresses.stream().noneMatch(local -> local.network().contains(client)))
                .findFirst();
        List<SynProbe> clients =
                Stream.concat(onLink.stream(), remote.stream()).map(probeFrom).toList();
        return new ProbeSet(backend, nic, localAddress(family, nic::equals).map(probeFrom), clients);
    }

    private Optional<IpAddress> localAddress(Family family, Predicate<String> onInterface) {
        return addresses.stream()
                .filter(local -> local.hasNeighbours()
                        && local.address().family() == family
                        && onInterface.test(local.interfaceName()))
                .map(IfAddress::address)
                .findFirst();
    }

    private Finding evaluate(ProbeSet set, Map<SynProbe, Set<String>> arrivals) {
        Backend backend = set.backend();
        List<IpAddress> misrouted = set.clients().stream()
                .filter(probe -> !hasReturned(set, arrivals.getOrDefault(probe, Set.of())))
                .map(SynProbe::client)
                .toList();
        boolean anyReturned = misrouted.size() < set.clients().size();
        if (!anyReturned
                && !backend.hasTcp()
                && set.direct().filter(arrivals::containsKey).isEmpty()) {
            Optional<Finding> unresolved = backend.checkNeighbour();
            unresolved.ifPresent(_ -> unreachable.accept(backend.endpoint()));
            return unresolved.orElseGet(() -> untestable(backend, "it does not respond to TCP"));
        }
        if (vrrp.isBackupFor(backend.proxy(), addresses)) {
            return anyReturned && vrrp.isBackupOfAll()
                    ? problem(backend + " answers clients through this host, which is the backup: "
                            + "make the floating gateway address its default gateway")
                    : good(backend + " is reachable; 'weir doctor' on the node with the VIP can test its return route");
        }
        if (set.clients().isEmpty()) {
            return untestable(backend, "this host has neither a default route nor another network for clients");
        }
        return misrouted.isEmpty()
                ? good(backend + " answers clients through this host")
                : misrouted(backend, misrouted, anyReturned);
    }

    private Finding misrouted(Backend backend, List<IpAddress> clients, boolean anyReturned) {
        String text = backend + " answers clients such as " + clients.getFirst()
                + " through another router, or not at all: make "
                + (vrrp.isUsed() ? "the floating gateway address" : "this host")
                + " its default gateway; 'ip route get " + clients.getFirst() + "' on the backend shows the route";
        // Report only a warning if the setup may still work. For example, the service may have no clients in the
        // affected network, or ECMP may send the replies through a peer.
        boolean mayBeIntended = anyReturned || REMOTE_CLIENTS.containsAll(clients) || (hasPeers && !vrrp.isUsed());
        return mayBeIntended ? warning(text) : problem(text);
    }

    /**
     * Whether the backend's reply took an acceptable path: it arrived on the backend's interface, or at least not on a
     * client-facing one.
     */
    private static boolean hasReturned(ProbeSet set, Set<String> arrivedOn) {
        var listening = set.backend().proxy().listen().interfaces();
        return arrivedOn.contains(set.nic()) || (!arrivedOn.isEmpty() && Collections.disjoint(listening, arrivedOn));
    }

    private static Finding untestable(Backend backend, String reason) {
        return warning("cannot test the return route of " + backend + ", because " + reason
                + ": 'ip route get CLIENT' on the backend must lead through this host");
    }
}
