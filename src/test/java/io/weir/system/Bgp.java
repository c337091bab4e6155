// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;

import io.weir.lab.Host;
import io.weir.lab.Lab;
import io.weir.lab.Program;
import io.weir.system.Address.Family;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Runs BIRD on the router and on each node. The router spreads a VIP's traffic over the nodes that announce it. */
final class Bgp implements Steering {

    private static final Duration CONVERGENCE_TIMEOUT = Duration.ofSeconds(20);

    /**
     * The BIRD configuration that the router and the nodes share. The BFD timeout is 2 s instead of the 0.4 s in
     * docs/bgp.md, so that delays on a busy test machine do not cause routes to be withdrawn.
     */
    private static final String COMMON_CONFIG = """
            router id %s;
            protocol device {}
            protocol bfd { interface "*" { interval 200 ms; multiplier 10; }; }
            template bgp common {
                local as %d; direct; bfd on; graceful restart off;
                connect delay time 1; connect retry time 1; error wait time 1, 2;
            }
            """;

    private final Lab lab;
    private final Scenario scenario;
    private final Host router;
    private final List<Node> announcingNodes = new ArrayList<>();
    private final Map<Node, Program> birds = new HashMap<>();

    Bgp(Lab lab, Scenario scenario, Network network) {
        this.lab = lab;
        this.scenario = scenario;
        this.router = network.router;
        StringBuilder config = new StringBuilder(
                COMMON_CONFIG.formatted(Address.router(Address.FRONT).text(Family.V4), 65000));
        for (Family family : Family.values()) {
            config.append("protocol kernel { merge paths on; %s { import none; export all; }; }\n"
                    .formatted(channel(family)));
            for (int node = 0; node < scenario.nodeCount(); node++) {
                for (int net : sessionNets()) {
                    config.append(
                            "protocol bgp from common { neighbor %s as 65001; passive on; %s { import where net %s [ %s+ ]; export none; }; }\n"
                                    .formatted(
                                            Address.node(net, node).text(family),
                                            channel(family),
                                            net == Address.FRONT ? "!~" : "~",
                                            sourceNetwork(family)));
                }
            }
        }
        startBird(router, config.toString(), lab.file("router-bird.ctl"));
    }

    static String sourceNetwork(Family family) {
        return new Address(Address.SOURCES, 0).network(family);
    }

    /**
     * Returns the networks in which the nodes have BGP sessions with the router. VIPs are announced in the front
     * network. NAT source networks are announced in the back network, where the servers are.
     */
    private List<Integer> sessionNets() {
        return scenario.has(Feature.SOURCE_NETWORKS) ? List.of(Address.FRONT, Address.BACK) : List.of(Address.FRONT);
    }

    private static String channel(Family family) {
        return family == Family.V4 ? "ipv4" : "ipv6";
    }

    private Program startBird(Host host, String config, Path socket) {
        Path file = lab.write(socket.getFileName() + ".conf", config);
        return host.start("chrt", "--fifo", "10", "bird", "-f", "-c", file.toString(), "-s", socket.toString());
    }

    @Override
    public Node activeNode() {
        return announcingNodes.getFirst();
    }

    @Override
    public boolean usesAllNodes() {
        return true;
    }

    @Override
    public void join(Node node) {
        birds.computeIfAbsent(node, _ -> startBird(node.host(), nodeConfig(node), node.file("bird.ctl")));
        announcingNodes.add(node);
        awaitRoutes();
    }

    private String nodeConfig(Node node) {
        StringBuilder config = new StringBuilder(
                COMMON_CONFIG.formatted(Address.node(Address.FRONT, node.index).text(Family.V4), 65001));
        for (Family family : Family.values()) {
            config.append("protocol kernel { kernel table 179; learn; scan time 5; %s { import all; export none; }; }\n"
                    .formatted(channel(family)));
            for (int net : sessionNets()) {
                config.append("""
                        protocol bgp from common {
                            neighbor %s as 65000;
                            %s { import none; export where source = RTS_INHERIT; next hop self; };
                        }
                        """.formatted(Address.router(net).text(family), channel(family)));
            }
        }
        return config.toString();
    }

    @Override
    public void leave(Node node) {
        if (!node.isPowered()) {
            birds.remove(node).kill();
        }
        announcingNodes.remove(node);
        awaitRoutes();
    }

    private void awaitRoutes() {
        long vipRoutes = scenario.services().stream()
                .mapToLong(service -> service.families().size())
                .sum();
        // Count the routes for NAT source addresses. For each address family, a node announces:
        // - one route to the source network;
        // - one route to its own source address, but only if a proxy uses full NAT.
        boolean hasFullNat = scenario.services().stream().anyMatch(service -> service.has(Feature.FULL_NAT));
        long sourceRoutes = scenario.has(Feature.SOURCE_NETWORKS) ? Family.values().length * (hasFullNat ? 2L : 1L) : 0;
        OPERATIONS_SUCCEED.await(CONVERGENCE_TIMEOUT, () -> {
            String routes = router.run("ip -4 route show proto bird; ip -6 route show proto bird");
            long nextHops = Pattern.compile("via ").matcher(routes).results().count();
            return Violation.unless(
                    nextHops == (vipRoutes + sourceRoutes) * announcingNodes.size(),
                    "the router should use " + announcingNodes + ", but has " + routes);
        });
    }
}
