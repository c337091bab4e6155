package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.config.setup.Network;
import io.weir.linux.net.PacketTap;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.ProxyOption;
import io.weir.node.host.Finding;
import io.weir.node.host.Reachability;
import java.io.UncheckedIOException;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Checks that backends are reachable, and that their replies return through this host. */
public final class BackendChecks {

    /** The maximum number of backends to test. Each one needs a thread. */
    private static final int MAX_BACKENDS = 64;

    private static final int ETHERTYPE_ARP = 0x0806;
    private static final int ARP_REQUEST = 1;
    private static final int SENDER_MAC_OFFSET = 8;
    private static final int SENDER_IP_OFFSET = 14;
    private static final Duration ARP_TIMEOUT = Duration.ofMillis(200);

    private final Desired desired;
    private final Network network;
    private final SourceAddressChecks sources;
    private final Set<Backend> reachable = new ConcurrentSkipListSet<>(Comparator.comparing(Backend::endpoint));
    private final Set<Endpoint> unreachable = new ConcurrentSkipListSet<>();

    public BackendChecks(Desired desired, Network network) {
        this.desired = desired;
        this.network = network;
        this.sources = new SourceAddressChecks(desired);
    }

    public List<Finding> reachability() {
        List<Backend> backends = Backend.of(desired);
        List<Finding> findings = inParallel(backends, this::test);
        if (backends.size() > MAX_BACKENDS) {
            findings.add(warning("only " + MAX_BACKENDS + " of " + backends.size()
                    + " backends were tested: 'weir health' lists all"));
        }
        return findings;
    }

    private static List<Finding> inParallel(List<Backend> backends, Function<Backend, Optional<Finding>> check) {
        List<Finding> findings = new ArrayList<>();
        backends.stream()
                .limit(MAX_BACKENDS)
                .map(backend -> CompletableFuture.supplyAsync(() -> check.apply(backend), Thread.ofPlatform()::start))
                .toList() // start all checks before waiting, because each may run into a timeout
                .forEach(future -> future.join().ifPresent(findings::add));
        return findings;
    }

    /** Checks that the reachable NAT-mode backends route their replies through this host. Needs CAP_NET_RAW. */
    public List<Finding> returnRoutes(Vrrp vrrp) {
        boolean hasPeers = desired.settings().control().cluster().enabled();
        return new RouteChecks(network, network.addresses(), vrrp, hasPeers, unreachable::add)
                .examine(reachable.stream()
                        .filter(backend -> backend.proxy().option(ProxyOption.MODE) == Mode.NAT)
                        .toList());
    }

    /** Returns the proxy name and target ID of each backend that these checks have reported as unreachable. */
    Set<List<String>> unreachable() {
        return Backend.ofEachProxy(desired)
                .filter(backend -> unreachable.contains(backend.endpoint()))
                .map(backend ->
                        List.of(backend.proxy().name(), backend.configured().toString()))
                .collect(Collectors.toSet());
    }

    private Optional<Finding> test(Backend backend) {
        try (RoutingTable routes = new RoutingTable()) {
            if (network.interfaceTo(backend.endpoint()).isEmpty()
                    && !routes.isLocal(backend.address().bytes())) {
                unreachable.add(backend.endpoint());
                return Optional.of(
                        problem("there is no route to " + backend + ": correct its address, or add a route"));
            }
        }
        // Do not connect to a direct server return backend: it may listen only on the VIP, not on its own address.
        boolean shouldConnect =
                backend.hasTcp() && backend.proxy().directReturn().isEmpty();
        Optional<String> error = shouldConnect ? Reachability.connectError(backend.endpoint()) : Optional.empty();
        if (error.isPresent()) {
            unreachable.add(backend.endpoint());
            return Optional.of(backend.checkNeighbour()
                    .orElse(problem(
                            backend + " does not answer (" + error.get() + "): start it, or check its firewall")));
        }
        reachable.add(backend);
        return sources.examine(backend.endpoint())
                .or(() -> Optional.of(good(backend + " accepts connections")).filter(_ -> shouldConnect));
    }

    /** Reports backends that wrongly answer ARP for the VIP. Needs CAP_NET_RAW. */
    public List<Finding> arpForVips() {
        Map<List<Object>, CompletableFuture<Set<Long>>> probes = new ConcurrentHashMap<>();
        BiFunction<String, IpAddress, Set<Long>> owners = (link, address) -> probes.computeIfAbsent(
                        List.of(link, address),
                        _ -> CompletableFuture.supplyAsync(() -> arpProbe(link, address), Thread.ofPlatform()::start))
                .join();
        try {
            return inParallel(Backend.of(desired), backend -> arpForVip(backend, owners));
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** @param owners returns the MAC addresses that answer ARP for an address on an interface */
    private Optional<Finding> arpForVip(Backend backend, BiFunction<String, IpAddress, Set<Long>> owners) {
        Optional<IpAddress> vip =
                backend.proxy().listen().address().filter(address -> address.family() == IpAddress.Family.V4);
        boolean isIpv4Dsr = backend.address().family() == IpAddress.Family.V4
                && backend.proxy().directReturn().isPresent();
        Optional<String> link = network.interfaceTo(backend.endpoint());
        if (!isIpv4Dsr || vip.isEmpty() || link.isEmpty()) {
            return Optional.empty();
        }
        Set<Long> vipOwners = owners.apply(link.get(), vip.get());
        if (vipOwners.isEmpty() || Collections.disjoint(vipOwners, owners.apply(link.get(), backend.address()))) {
            return Optional.empty();
        }
        return Optional.of(problem(backend + " answers ARP for the VIP " + vip.get()
                + ", so clients may bypass the load balancer: set net.ipv4.conf.all.arp_ignore=1 there, as 'weir backend "
                + backend.proxy().name() + "' does"));
    }

    /**
     * Returns the MAC addresses that answer an ARP probe for the address. Probes leave ARP caches intact (RFC 5227).
     */
    private static Set<Long> arpProbe(String link, IpAddress address) {
        Set<Long> macs = new HashSet<>();
        try (PacketTap tap =
                new PacketTap(SENDER_IP_OFFSET, ByteBuffer.wrap(address.bytes()).getInt())) {
            NetworkInterface nic = NetworkInterface.getByName(link);
            if (nic == null || nic.getHardwareAddress() == null) {
                return macs;
            }
            ByteBuffer request = ByteBuffer.allocate(28)
                    .putInt(0x0001_0800)
                    .putShort((short) 0x0604)
                    .putShort((short) ARP_REQUEST)
                    .put(nic.getHardwareAddress())
                    .put(24, address.bytes());
            tap.broadcast(nic.getIndex(), ETHERTYPE_ARP, request.array());
            for (long deadline = System.nanoTime() + ARP_TIMEOUT.toNanos(); deadline - System.nanoTime() > 0; ) {
                tap.next(Duration.ofNanos(deadline - System.nanoTime()))
                        .ifPresent(reply -> macs.add(reply.head().getLong(SENDER_MAC_OFFSET) >>> 16));
            }
            return macs;
        } catch (SocketException e) {
            throw new UncheckedIOException(e);
        }
    }
}
