package io.weir.node;

import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.engine.Snapshot;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.node.host.Forwarding;
import io.weir.node.host.HeldVips;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StandbyFile;
import io.weir.node.host.UnansweredAddresses;
import io.weir.node.peers.RevisionService;
import io.weir.node.problems.BackupTraffic;
import io.weir.node.problems.EmptyGroups;
import io.weir.node.problems.FailingProxies;
import io.weir.node.problems.FullTable;
import io.weir.node.problems.MissingVips;
import io.weir.node.problems.OutageWatch;
import io.weir.node.problems.PortShortage;
import io.weir.node.vip.VipWatch;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;

final class NodeOutages {

    private NodeOutages() {}

    static void register(Node node, Path pinPath, boolean isAdopted) {
        OutageWatch watch = node.outages;
        VipWatch vips = node.vipWatch;
        MissingVips missing = new MissingVips(
                HeldVips::hasVrrpSocket, UnansweredAddresses::probe, RuntimeFile.HELD_VIPS.of(pinPath), isAdopted);
        BackupTraffic backup = new BackupTraffic(node.counts);
        PortShortage ports = new PortShortage(node.counts);
        FullTable table = new FullTable();
        FailingProxies failing =
                new FailingProxies(node.counts, node.diagnosis.failures(), StandbyFile.of(pinPath)::exists);
        Supplier<HostAddresses> host = watch.oncePerPoll(HostAddresses::read);
        watch.add(Kind.VIP_MISSING, () -> missing.find(node.status(), vips.roles(), host.get()));
        watch.add(Kind.FORWARDING_OFF, () -> node.forwarding.find(node.status(), Forwarding.ofThisHost(), host.get()));
        watch.add(
                Kind.NO_TARGET,
                () -> EmptyGroups.find(
                        node.status(), node.engine.state().checks().localFaults()));
        watch.add(
                Kind.TRAFFIC_ON_BACKUP,
                () -> backup.find(node.status(), vips.roles(), host.get(), System.currentTimeMillis()));
        watch.addSingle(
                Kind.PROGRAM_REFUSED,
                () -> node.dataplane.delayedBindingRefusal().flatMap(reason -> sniRefusal(node.status(), reason)));
        watch.addSingle(Kind.NO_SOURCE_PORT, () -> ports.find(node.status(), System.nanoTime() / 1_000_000));
        watch.add(
                Kind.TABLE_FULL,
                () -> table.find(node.counts.verdicts(), node.cluster().status().flows(), node.engine.now()));
        watch.add(Kind.CONNECTIONS_FAIL, () -> failing.find(node.status(), vips.roles(), host.get(), Instant.now()));
        watch.addSingle(Kind.ROLE_UNKNOWN, () -> vips.problem().or(missing::staleRoles));
        watch.add(Kind.PEER_DEAD, () -> deadPeers(node.cluster()));
        node.clusterService.ifPresent(cluster -> watch.add(Kind.HEALTH_DISPUTED, cluster.facts()::disagreements));
        Supplier<Optional<String>> revisionError =
                () -> node.sharedConfig.revisions().flatMap(RevisionService::storageError);
        watch.addSingle(
                Kind.STATE_NOT_STORED,
                () -> node.stateStore.problem().or(revisionError).or(node.discovery::storageError));
        watch.add(Kind.DISCOVERY_FAILED, node.discovery::outages);
        watch.addSingle(Kind.ACCESS_LOG_LOSS, () -> {
            Optional<String> loss = node.statistics.accessLogProblem();
            return loss.map(reason -> "lines are missing from the access log: " + reason);
        });
        watch.addSingle(Kind.RELOAD_FAILED, node.reloads()::failure);
        node.sharedConfig.addOutages(watch);
    }

    private static Optional<String> sniRefusal(Snapshot status, String refusal) {
        String names = status.proxies().stream()
                .filter(proxy -> !proxy.sniRoutes().isEmpty())
                .map(proxy -> proxy.proxy().name())
                .collect(Collectors.joining(", "));
        return names.isEmpty()
                ? Optional.empty()
                : Optional.of("proxies with SNI routes accept no connection (" + names + "): " + refusal);
    }

    private static List<Outage> deadPeers(Cluster peers) {
        ClusterStatus cluster = peers.status();
        List<Outage> dead = cluster.nodes().stream()
                .filter(peer -> peer.state() == ClusterNode.State.DEAD)
                .map(peer -> new Outage(
                        Kind.PEER_DEAD,
                        peer.node().toString(),
                        "the peer " + peers.nameOf(peer.node()) + " at " + peer.address()
                                + " is dead: start it, or open its port in the firewall; if it is gone for good, run 'weir cluster forget "
                                + peer.node() + "'"))
                .toList();
        Optional<String> isolation =
                cluster.trouble().filter(_ -> cluster.nodes().size() <= 1);
        return isolation
                .map(reason -> List.of(new Outage(Kind.PEER_DEAD, "", reason)))
                .orElse(dead);
    }
}
