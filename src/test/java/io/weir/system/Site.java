// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.lab.Host;
import io.weir.lab.Lab;
import io.weir.system.Configuration.Version;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/** The running parts of a scenario: the network, the nodes and the servers. */
final class Site {

    private static final Duration SYNC_TIMEOUT = Duration.ofSeconds(45);

    final Scenario scenario;
    final History history;
    final Network network;

    final Path directory;

    final List<Node> nodes = new ArrayList<>();
    final Steering steering;
    private final Map<Service, List<Server>> servers = new HashMap<>();
    private final Set<Node> inService = ConcurrentHashMap.newKeySet();
    private Configuration configuration;

    Site(Lab lab, Scenario scenario, History history, Path checkout) {
        this.scenario = scenario;
        this.history = history;
        configuration = new Configuration(scenario, Version.FIRST);
        directory = lab.file("");
        network = new Network(lab, scenario);
        for (int index = 0; index < scenario.nodeCount(); index++) {
            nodes.add(new Node(index, lab, network, checkout));
        }
        for (Service service : scenario.services()) {
            servers.put(
                    service,
                    Service.SERVERS.stream()
                            .map(number -> lab.autoClose(new Server(service, number, history)))
                            .toList());
            Service.SERVERS.forEach(number -> startServer(service, number));
        }
        steering =
                scenario.has(Feature.BGP) ? new Bgp(lab, scenario, network) : new Vrrp(lab, scenario, network, nodes);
    }

    void start() {
        new TargetFiles(this).write(_ -> true);
        for (Node node : nodes) {
            node.configure(configuration);
            node.start();
        }
        nodes.forEach(Node::awaitStart);
        awaitSync();
        nodes.forEach(steering::join);
        inService.addAll(nodes);
    }

    /** The configuration that was applied last. */
    Configuration configuration() {
        return configuration;
    }

    /** Applies a configuration to all nodes, either as a cluster-wide revision or by reloading each node. */
    void apply(Configuration next) {
        configuration = next;
        new TargetFiles(this).write(_ -> next.version() != Version.SERVER_REMOVED);
        if (scenario.has(Feature.REVISION)) {
            nodes.forEach(node -> node.writeHosts(next));
            nodes.getLast().call("POST", "revisions", Map.of("text", next.sharedText()));
            return;
        }
        for (Node node : nodes) {
            node.configure(next);
            node.call("POST", "reload", Map.of());
        }
    }

    Server server(Service service, int number) {
        return servers.get(service).get(number);
    }

    void startServer(Service service, int number) {
        Host host = service.isOnNode(number) ? nodes.get(number).host() : network.server(number);
        server(service, number).listen(host);
    }

    /** Whether a test client that runs on this node's host can currently reach the VIPs. */
    boolean isInService(Node node) {
        return inService.contains(node);
    }

    void setInService(Node node, boolean isInService) {
        if (isInService) {
            inService.add(node);
        } else {
            inService.remove(node);
        }
    }

    Optional<Node> nodeOf(Address client) {
        return nodes.stream()
                .filter(node -> Address.node(Address.FRONT, node.index).equals(client))
                .findFirst();
    }

    /** Applies a check to each running node, and returns the first problem found. */
    Optional<String> findProblem(Function<Node, Optional<String>> check) {
        return nodes.stream()
                .filter(Node::isPowered)
                .flatMap(node -> check.apply(node).map(text -> text + " on " + node).stream())
                .findFirst();
    }

    /** Waits until the nodes report that a failover is safe, as a careful operator would. */
    void awaitSync() {
        OPERATIONS_SUCCEED.await(
                SYNC_TIMEOUT,
                () -> findProblem(node -> {
                    JsonNode status = node.get("cluster/status");
                    return Violation.unless(
                            status.at("/nodes/alive").asInt() == nodes.size()
                                    && status.at("/sync/in-sync").asBoolean()
                                    && status.path("behind").isNull(),
                            "the cluster is not in sync: " + status);
                }));
        nodes.forEach(node -> node.call("POST", "cluster/sync", Map.of()));
    }

    /** Waits until a node has declared a peer dead. */
    void awaitDeadPeer(Node observer) {
        OPERATIONS_SUCCEED.await(
                SYNC_TIMEOUT,
                () -> Violation.unless(
                        observer.get("cluster/status").at("/nodes/dead").asInt() > 0,
                        observer + " has not declared any peer dead"));
    }
}
