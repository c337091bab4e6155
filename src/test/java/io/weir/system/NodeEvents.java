// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;

import io.weir.system.History.Period;
import io.weir.system.History.Rule;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** The test events that affect load balancer nodes. Each event ends with all nodes running and in sync. */
record NodeEvents(Site site, History history) {

    private static final Duration HANDOVER = Duration.ofSeconds(30);

    /**
     * Restarts a node's process. The data path keeps forwarding, so no connection may fail.
     *
     * @param start the action that starts the stopped node and waits until the node is running
     */
    void restart(boolean kills, Consumer<Node> start) {
        Node node = site.steering.active();
        history.log((kills ? "kill " : "stop ") + node);
        if (kills) {
            node.kill();
        } else {
            node.stop();
        }
        start.accept(node);
        site.awaitSync();
    }

    void powerOff(Consumer<Node> start) {
        Node node = site.steering.active();
        reboot(node, true, start);
        join(node);
    }

    void standby(boolean reboots) {
        Node node = site.steering.active();
        history.log("standby " + node);
        Period moving = history.begin(Rule.MOVING, _ -> site.steering.usesAllNodes());
        CompletableFuture<?> command =
                CompletableFuture.runAsync(() -> node.call("POST", "standby", Map.of()), Thread::startVirtualThread);
        OPERATIONS_SUCCEED.await(HANDOVER, () -> {
            if (command.isCompletedExceptionally()) {
                command.join();
            }
            return Violation.unless(!node.mayHaveVips(), node + " is ready in standby");
        });
        history.during(Rule.MOVING, _ -> true, () -> site.steering.leave(node));
        moving.end();
        history.log("the VIPs have left " + node);
        command.join();
        if (reboots) {
            reboot(node, false, Node::startAndAwait);
        } else {
            Trial.letTrafficRun();
        }
        history.log("standby --off " + node);
        history.during(Rule.MOVING, _ -> site.steering.usesAllNodes(), () -> {
            node.call("DELETE", "standby", Map.of());
            site.steering.join(node);
        });
    }

    private void join(Node node) {
        history.during(Rule.MOVING, _ -> site.steering.usesAllNodes(), () -> site.steering.join(node));
    }

    /** Powers a node off, and boots it once a peer has noticed. Servers and clients on the node die with it. */
    private void reboot(Node node, boolean isActive, Consumer<Node> start) {
        List<Service> hosted = site.scenario.services().stream()
                .filter(service -> service.isOnNode(node.index))
                .toList();
        site.setInService(node, false);
        Period lost = history.begin(Rule.MAY_BE_LOST, connection -> dependsOn(node, connection));
        Period refused = history.begin(Rule.MAY_BE_REFUSED, one -> hosted.contains(one.plan.service()));
        List<Period> changes = new ArrayList<>();
        hosted.forEach(service -> changes.add(history.begin(Rule.POOL_CHANGES, one -> one.plan.service() == service)));
        history.log("power off " + node);
        history.during(Rule.MOVING, _ -> isActive || site.steering.usesAllNodes(), () -> {
            site.network.unplug(node.index);
            node.powerOff();
            site.steering.leave(node);
        });
        hosted.forEach(service -> site.server(service, node.index).close());
        site.history.connections().filter(one -> hasClientOn(node, one)).forEach(Connection::resetClient);
        site.network.deleteLinks(node.index);
        lost.end();
        history.log("the VIPs are on the other nodes");
        hosted.forEach(service -> new Pools(site).awaitUnhealthy(service, node.index));
        refused.end();
        site.awaitDeath(site.steering.active());

        history.log("boot " + node);
        node.powerOn();
        hosted.forEach(service -> site.startServer(service, node.index));
        start.accept(node);
        site.awaitSync();
        hosted.forEach(new Pools(site)::restore);
        changes.forEach(Period::end);
        site.setInService(node, true);
    }

    private boolean hasClientOn(Node node, Connection connection) {
        return site.nodeOf(connection.plan.client()).filter(node::equals).isPresent();
    }

    /**
     * Whether this node hosts the connection's client, server or NAT source address. Addresses from {@code
     * :source-networks} do not count, because BGP can route them to any node.
     */
    private boolean dependsOn(Node node, Connection connection) {
        Connection.Plan plan = connection.plan;
        Address own = Address.node(plan.service().serverNet(), node.index);
        return hasClientOn(node, connection)
                || connection.server == node.index && plan.service().isOnNode(node.index)
                || connection
                        .peer
                        .filter(peer -> peer.getAddress().equals(own.inet(plan.targetFamily())))
                        .isPresent();
    }

    /**
     * Cuts one node off from the cluster, and waits until that node declares a peer dead.
     *
     * @param twoMasters whether to also make the VRRP backup take the VIPs, so that two nodes hold them (split brain)
     */
    void split(boolean twoMasters) {
        Node node = site.steering.active();
        history.log("split " + node + " from its peers");
        Period moving = history.begin(Rule.MOVING, _ -> twoMasters);
        node.host().run("""
                nft 'table inet split { chain in { type filter hook input priority filter; tcp dport %d drop; tcp sport %1$d drop; }
                chain out { type filter hook output priority filter; tcp dport %1$d drop; tcp sport %1$d drop; }; }'
                """.formatted(Configuration.CLUSTER_PORT));
        Runnable resolve = () -> {};
        if (twoMasters && site.steering instanceof Vrrp vrrp) {
            Node second = vrrp.backup();
            vrrp.claim(second);
            history.log(second + " takes the VIPs too");
            // Two nodes are now VRRP master. All hosts send to the second one, because it announced the VIPs last. To
            // provoke asymmetric routing, expire the ARP entries on one side only: the clients or the servers. That
            // side repeats ARP, and may get its answer from the first master.
            site.network
                    .neighbours(site.scenario.seed() % 2 == 0)
                    .forEach(host -> vrrp.expireNeighbourEntries(host, second));
            resolve = () -> vrrp.yieldTo(second);
        }
        moving.end();
        site.awaitDeath(node);
        history.log("end the split");
        node.host().run("nft delete table inet split");
        resolve.run();
        site.awaitSync();
    }
}
