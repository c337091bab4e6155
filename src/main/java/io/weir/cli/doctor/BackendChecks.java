package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.config.setup.Network;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Desired;
import io.weir.model.Mode;
import io.weir.model.ProxyOption;
import io.weir.node.host.Finding;
import io.weir.node.host.Reachability;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;

/** Checks that backends are reachable, and that their replies return through this host. */
public final class BackendChecks {

    /** The maximum number of backends to test. Each needs a thread. */
    private static final int MAX_BACKENDS = 64;

    private final Desired desired;
    private final Network network;
    private final Set<Backend> reached = new ConcurrentSkipListSet<>(Comparator.comparing(Backend::endpoint));

    public BackendChecks(Desired desired, Network network) {
        this.desired = desired;
        this.network = network;
    }

    public List<Finding> answers() {
        List<Backend> backends = Backend.of(desired);
        List<Finding> findings = new ArrayList<>();
        backends.stream()
                .limit(MAX_BACKENDS)
                .map(backend -> CompletableFuture.supplyAsync(() -> test(backend), Thread.ofPlatform()::start))
                .toList() // start all checks before waiting, because a silent backend takes seconds
                .forEach(answer -> answer.join().ifPresent(findings::add));
        if (backends.size() > MAX_BACKENDS) {
            findings.add(warning("only " + MAX_BACKENDS + " of " + backends.size()
                    + " backends were tested: 'weir health' lists all"));
        }
        return findings;
    }

    /** Checks that the reachable NAT-mode backends route their replies through this host. Needs CAP_NET_RAW. */
    public List<Finding> routesBack(Vrrp vrrp) {
        return new RouteChecks(
                        network, vrrp, desired.settings().control().cluster().enabled())
                .examine(reached.stream()
                        .filter(backend -> backend.proxy().option(ProxyOption.MODE) == Mode.NAT)
                        .toList());
    }

    /** Finds backends that answer ARP for a VIP. Needs CAP_NET_RAW. */
    public List<Finding> arpForVips() {
        return ArpChecks.examine(
                Backend.of(desired).stream().limit(MAX_BACKENDS).toList(), network);
    }

    private Optional<Finding> test(Backend backend) {
        try (RoutingTable routes = new RoutingTable()) {
            if (network.interfaceTo(backend.endpoint()).isEmpty()
                    && !routes.isOwn(backend.endpoint().address().bytes())) {
                return Optional.of(
                        problem("there is no route to " + backend + ": correct its address, or add a route"));
            }
        }
        // Do not connect to a direct server return backend: it may listen only on the VIP, not on its own address.
        boolean connects = backend.hasTcp() && backend.proxy().directReturn().isEmpty();
        Optional<String> refusal = connects ? Reachability.of(backend.endpoint()) : Optional.empty();
        if (refusal.isPresent()) {
            return Optional.of(backend.unresolved()
                    .orElse(problem(
                            backend + " does not answer (" + refusal.get() + "): start it, or check its firewall")));
        }
        reached.add(backend);
        return connects ? Optional.of(good(backend + " answers")) : Optional.empty();
    }
}
