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

/** Whether backends are reached, and by which way they answer. */
public final class BackendChecks {

    /** Backends that are asked; each takes a thread. */
    private static final int MOST = 64;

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
                .limit(MOST)
                .map(backend -> CompletableFuture.supplyAsync(() -> ask(backend), Thread.ofPlatform()::start))
                .toList() // all at once: each silent one takes seconds
                .forEach(answer -> answer.join().ifPresent(findings::add));
        if (backends.size() > MOST) {
            findings.add(warning(
                    "only " + MOST + " of " + backends.size() + " backends were asked: 'weir health' knows of all"));
        }
        return findings;
    }

    /** Of those with which {@link #answers} has found nothing wrong. In full NAT they need no route to clients. Needs CAP_NET_RAW. */
    public List<Finding> routesBack(Vrrp vrrp) {
        return new RouteChecks(
                        network, vrrp, desired.settings().control().cluster().enabled())
                .examine(reached.stream()
                        .filter(backend -> backend.proxy().option(ProxyOption.MODE) == Mode.NAT)
                        .toList());
    }

    /** Needs CAP_NET_RAW. */
    public List<Finding> arpForVips() {
        return ArpChecks.examine(Backend.of(desired).stream().limit(MOST).toList(), network);
    }

    private Optional<Finding> ask(Backend backend) {
        try (RoutingTable routes = new RoutingTable()) {
            if (backend.interfaceIn(network).isEmpty()
                    && !routes.isOwn(backend.endpoint().address().bytes())) {
                return Optional.of(
                        problem("there is no route to " + backend + ": correct its address, or add a route"));
            }
        }
        // With direct return a server may listen on the VIP alone, where only the health checks reach it.
        boolean isAsked = backend.hasTcp() && backend.proxy().directReturn().isEmpty();
        Optional<String> refusal = isAsked ? Reachability.of(backend.endpoint()) : Optional.empty();
        if (refusal.isPresent()) {
            return Optional.of(backend.unresolved()
                    .orElse(problem(
                            backend + " does not answer (" + refusal.get() + "): start it, or look at its firewall")));
        }
        reached.add(backend);
        return isAsked ? Optional.of(good(backend + " answers")) : Optional.empty();
    }
}
