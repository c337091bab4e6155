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

/** Simulates node failures and maintenance. After each one, the cluster is healthy again. */
record NodeEvents(Site site, History history) {

    private static final Duration HANDOVER_TIMEOUT = Duration.ofSeconds(30);

    /**
     * Restarts a node's process. The data path keeps forwarding, so no connection may fail.
     *
     * @param start the action that starts the stopped node and waits until the node is running
     */
    void restart(boolean useKill, Consumer<Node> start) {
        Node node = site.steering.activeNode();
        history.log((useKill ? "kill " : "stop ") + node);
        if (useKill) {
            node.kill();
        } else {
            node.stop();
        }
        start.accept(node);
        site.awaitSync();
    }

    void powerOff(Consumer<Node> start) {
        powerOff(this::awaitDeadPeer, start);
    }

    /** Powers the active node off, runs an action once the VIPs have moved, and then boots and starts the node. */
    void powerOff(Runnable duringOutage, Consumer<Node> start) {
        Node node = site.steering.activeNode();
        reboot(node, true, duringOutage, start);
        join(node);
    }

    private void awaitDeadPeer() {
        site.awaitDeadPeer(site.steering.activeNode());
    }

    void standby(boolean withReboot) {
        standby(
                withReboot
                        ? node -> reboot(node, false, this::awaitDeadPeer, Node::startAndAwait)
                        : _ -> ScenarioRunner.letTrafficRun());
    }

    /** Puts the active node into standby, runs the action once the VIPs have left that node, and ends the standby. */
    void standby(Consumer<Node> whileInStandby) {
        Node node = site.steering.activeNode();
        history.log("standby " + node);
        Period movePeriod = history.begin(Rule.MOVING, _ -> site.steering.usesAllNodes());
        CompletableFuture<?> command =
                CompletableFuture.runAsync(() -> node.call("POST", "standby", Map.of()), Thread::startVirtualThread);
        OPERATIONS_SUCCEED.await(HANDOVER_TIMEOUT, () -> {
            if (command.isCompletedExceptionally()) {
                command.join();
            }
            return Violation.unless(!node.isReady(), node + " is ready in standby");
        });
        history.during(Rule.MOVING, _ -> true, () -> site.steering.leave(node));
        movePeriod.end();
        history.log("the VIPs have left " + node);
        command.join();
        whileInStandby.accept(node);
        history.log("standby --off " + node);
        history.during(Rule.MOVING, _ -> site.steering.usesAllNodes(), () -> {
            node.call("DELETE", "standby", Map.of());
            site.steering.join(node);
        });
    }

    /** Moves the VIPs to the backup while its process is stopped. The backup's data path must serve them on its own. */
    void failOverToStoppedNode() {
        Node master = site.steering.activeNode();
        Node backup = site.nodes.get(1 - master.index);
        history.log("stop " + backup + ", and move the VIPs there");
        history.during(Rule.MOVING, _ -> true, () -> {
            backup.stop();
            site.steering.leave(master);
        });
        ScenarioRunner.letTrafficRun();
        history.log("start " + backup);
        backup.startAndAwait();
        site.awaitSync();
    }

    /** Puts the active node into standby and stops its process. The peers must reset its idle connections. */
    void stopInStandby(Traffic traffic) {
        standby(node -> {
            history.log("stop " + node);
            node.stop();
            traffic.stop();
            CloseCheck.awaitAllIdleResets(site);
            traffic.start();
            history.log("start " + node);
            node.startAndAwait();
            site.awaitSync();
        });
    }

    private void join(Node node) {
        history.during(Rule.MOVING, _ -> site.steering.usesAllNodes(), () -> site.steering.join(node));
    }

    /** Powers a node off, and boots it again. Servers and clients on the node die with it. */
    private void reboot(Node node, boolean isActive, Runnable duringOutage, Consumer<Node> start) {
        List<Service> hostedServices = site.scenario.services().stream()
                .filter(service -> service.isOnNode(node.index))
                .toList();
        site.setInService(node, false);
        Period lossPeriod = history.begin(Rule.MAY_BE_LOST, connection -> dependsOn(node, connection));
        Period refusalPeriod =
                history.begin(Rule.MAY_BE_REFUSED, connection -> hostedServices.contains(connection.plan.service()));
        List<Period> changePeriods = new ArrayList<>();
        hostedServices.forEach(service -> changePeriods.add(
                history.begin(Rule.POOL_CHANGES, connection -> connection.plan.service() == service)));
        history.log("power off " + node);
        history.during(Rule.MOVING, _ -> isActive || site.steering.usesAllNodes(), () -> {
            site.network.unplug(node.index);
            node.powerOff();
            site.steering.leave(node);
        });
        hostedServices.forEach(service -> site.server(service, node.index).close());
        site.history
                .connections()
                .filter(connection -> hasClientOn(node, connection))
                .forEach(Connection::resetClient);
        site.network.deleteLinks(node.index);
        lossPeriod.end();
        history.log("the VIPs are on the other nodes");
        hostedServices.forEach(service -> new PoolWaiter(site).awaitUnhealthy(service, node.index));
        refusalPeriod.end();
        duringOutage.run();

        history.log("boot " + node);
        node.powerOn();
        hostedServices.forEach(service -> site.startServer(service, node.index));
        start.accept(node);
        site.awaitSync();
        hostedServices.forEach(new PoolWaiter(site)::restore);
        changePeriods.forEach(Period::end);
        site.setInService(node, true);
    }

    private boolean hasClientOn(Node node, Connection connection) {
        return site.nodeOf(connection.plan.client()).filter(node::equals).isPresent();
    }

    /** Whether the connection's client, server or NAT address is tied to this node. */
    private boolean dependsOn(Node node, Connection connection) {
        Connection.Plan plan = connection.plan;
        Address nodeAddress = Address.node(plan.service().serverNet(), node.index);
        return hasClientOn(node, connection)
                || connection.server == node.index && plan.service().isOnNode(node.index)
                || connection
                        .peer
                        .filter(peer -> peer.getAddress().equals(nodeAddress.inet(plan.targetFamily())))
                        .isPresent();
    }

    /**
     * Cuts one node off from the cluster, and waits until that node declares a peer dead.
     *
     * @param twoMasters whether to also make the VRRP backup take the VIPs, so that two nodes hold them (split brain)
     */
    void split(boolean twoMasters) {
        Node node = site.steering.activeNode();
        history.log("split " + node + " from its peers");
        Period movePeriod = history.begin(Rule.MOVING, _ -> twoMasters);
        node.host().run("""
                nft 'table inet split { chain in { type filter hook input priority filter; tcp dport %d drop; tcp sport %1$d drop; }
                chain out { type filter hook output priority filter; tcp dport %1$d drop; tcp sport %1$d drop; }; }'
                """.formatted(Configuration.CLUSTER_PORT));
        Runnable restoreOneMaster = () -> {};
        if (twoMasters && site.steering instanceof Vrrp vrrp) {
            Node secondMaster = vrrp.backup();
            vrrp.claimAddresses(secondMaster);
            history.log(secondMaster + " takes the VIPs too");
            // Make the hosts send new ARP requests. During a split brain, only the most recent master should answer.
            site.network
                    // The seed decides whether the servers or the clients send the ARP requests.
                    .neighbours(site.scenario.seed() % 2 == 0)
                    .forEach(host -> vrrp.expireNeighbourEntries(host, secondMaster));
            restoreOneMaster = () -> vrrp.yieldTo(secondMaster);
        }
        movePeriod.end();
        site.awaitDeadPeer(node);
        history.log("end the split");
        node.host().run("nft delete table inet split");
        restoreOneMaster.run();
        site.awaitSync();
    }
}
