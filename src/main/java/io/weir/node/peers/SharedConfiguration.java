// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.Membership;
import io.weir.cluster.NodeNames;
import io.weir.cluster.link.PeerAddress;
import io.weir.cluster.revision.Agreement;
import io.weir.cluster.revision.ConfigFrame;
import io.weir.config.ConfigFile;
import io.weir.config.SharedText;
import io.weir.config.keys.PrefixFiles;
import io.weir.config.setup.RoutedSources;
import io.weir.engine.RefusedException;
import io.weir.engine.Scheduler;
import io.weir.model.Change;
import io.weir.model.Cluster;
import io.weir.model.Desired;
import io.weir.model.NodeId;
import io.weir.model.Outage.Kind;
import io.weir.model.Settings;
import io.weir.node.discovery.Discovery;
import io.weir.node.host.OpenResources;
import io.weir.node.operations.EngineOperations;
import io.weir.node.problems.OutageWatch;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/** Shares configuration revisions with the peers, and compares their configurations with this node's. */
public final class SharedConfiguration {

    /** The path at which {@code weir setup} writes the keyring on a node that joins the cluster. */
    private static final Path KEYRING = Path.of("/etc/weir/keyring");

    private final Optional<ClusterService> cluster;
    private final Optional<Membership> membership;
    private final EngineOperations engine;
    private final Optional<ConfigComparison> comparison;
    private final Optional<RevisionService> revisions;

    /**
     * Create this object after the first configuration has been applied. The node must not have joined its cluster
     * yet, unless it holds back the frames of its peers; see {@link EarlyJoin}.
     *
     * @param engine applies changes to this node only, without replicating them to the cluster
     */
    public SharedConfiguration(
            Optional<StoredRevisions> initial,
            Optional<ClusterService> cluster,
            EngineOperations engine,
            UnaryOperator<Set<String>> unresolved,
            Supplier<Map<String, VipRole>> vipRoles,
            Discovery discovery,
            DataPathCounts counts,
            OpenResources resources) {
        this.cluster = cluster;
        this.membership = cluster.map(ClusterService::membership);
        this.engine = engine;
        this.comparison = membership.map(members ->
                new ConfigComparison(members, () -> engine.status().desired().orElseThrow(), vipRoles, discovery));
        Scheduler scheduler = resources.add(new Scheduler(), Scheduler::close);
        comparison.ifPresent(peers -> scheduler.every("comparison", Duration.ofSeconds(1), peers::sendFingerprint));
        String self = membership
                .map(members -> members.nameOf(members.self()))
                .or(NodeNames::ofThisHost)
                .orElse("");
        this.revisions = initial.map(stored ->
                new RevisionService(stored, new RevisionRunner(stored, engine, unresolved, counts, self), new Peers()));
        revisions.ifPresent(service -> resources.add(service, RevisionService::close));
        revisions.ifPresent(service -> cluster.ifPresent(peers -> peers.awaitRevisions(() -> syncBlocker(service))));
        membership.ifPresent(members -> members.configs().onFrame(this::onFrame));
    }

    private void onFrame(NodeId from, ConfigFrame frame) {
        if (frame instanceof ConfigFrame.Forget(NodeId dead)) {
            membership.ifPresent(members -> members.forget(dead));
        }
        comparison.ifPresent(handler -> handler.onFrame(from, frame));
        revisions.ifPresent(handler -> handler.onFrame(from, frame));
    }

    private Optional<String> syncBlocker(RevisionService service) {
        Agreement.View view = service.view();
        return view.peers().containsAll(new Peers().live())
                ? view.behind()
                : Optional.of("the revisions of a peer are not known yet");
    }

    private final class Peers implements Agreement.Peers {

        @Override
        public Set<NodeId> live() {
            return membership.stream()
                    .flatMap(members -> members.configs().peers().stream())
                    .filter(peer -> !comparison.orElseThrow().lacksRevisions(peer))
                    .collect(Collectors.toSet());
        }

        @Override
        public boolean send(NodeId peer, ConfigFrame frame) {
            return membership.orElseThrow().configs().send(peer, frame);
        }

        @Override
        public String nameOf(NodeId peer) {
            return membership.orElseThrow().nameOf(peer);
        }

        @Override
        public boolean isSelfUnready() {
            return cluster.filter(ClusterService::isOutOfService).isPresent();
        }
    }

    public Optional<RevisionService> revisions() {
        return revisions;
    }

    /** Returns how each live peer's configuration differs from ours. A peer that does not respond maps to empty. */
    public Map<String, Optional<List<Change>>> differences() {
        return comparison.map(ConfigComparison::differences).orElse(Map.of());
    }

    public List<String> rolesOf(NodeId peer) {
        return comparison.map(peers -> peers.rolesOf(peer)).orElse(List.of());
    }

    public void addOutages(OutageWatch watch) {
        comparison.ifPresent(peers -> watch.add(Kind.CONFIG_DIFFERS, peers::differingConfigurations)
                .add(Kind.TARGETS_DIFFER, peers::differingTargets));
        revisions.ifPresent(service -> watch.addSingle(Kind.REVISION_REFUSED, () -> refusal(service.view()))
                .addSingle(Kind.REVISION_FORK, () -> fork(service.view()))
                .addSingle(Kind.REVISION_UNCONFIRMED, () -> unconfirmed(service)));
    }

    private static Optional<String> refusal(Agreement.View view) {
        return view.refusal()
                .map(refusal -> "this node keeps an earlier revision, because it cannot apply " + refusal.text());
    }

    private static Optional<String> fork(Agreement.View view) {
        return view.history().lost().stream()
                .findFirst()
                .filter(_ -> !view.isCatchingUp())
                .map(lost -> "nodes were reconfigured during a cluster split, and the revision of "
                        + lost.origin().node() + " is not active (" + lost.id()
                        + "): see 'weir history', then 'weir confirm' or 'weir rollback'");
    }

    private static Optional<String> unconfirmed(RevisionService service) {
        return service.secondsLeft()
                .filter(_ -> !service.view().isCatchingUp())
                .map(seconds ->
                        "the newest revision is rolled back in " + seconds + " s, unless you run 'weir confirm'");
    }

    /**
     * Makes the keyring and this node's configuration file available for download by one new node. Returns the
     * command-line options to pass to {@code weir setup} on the new node.
     *
     * @throws RefusedException if this node has no cluster or no keyring
     */
    public String invite(Path file) {
        Settings settings = engine.status().settings().orElseThrow();
        Optional<Path> keyring = settings.control().cluster().keyringFile();
        if (membership.isEmpty() || keyring.isEmpty()) {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW,
                    "only a node with a :cluster and a :keyring-file can invite another");
        }
        PeerAddress self = membership.orElseThrow().address();
        String text = ConfigFile.text(file);
        String keys = ConfigFile.text(keyring.get());
        Desired parsed = PrefixFiles.withoutReading(() -> ConfigFile.parse(text, file.toString()));
        Cluster.Seed seed = new Cluster.Seed(self.host(), self.port());
        String payload = keys + "\0" + SharedText.forPeer(text, parsed.settings(), seed, KEYRING);
        return "--join " + (self.port() == Cluster.DEFAULT.bindPort() ? self.host() : "'" + self + "'") + " --token "
                + membership.orElseThrow().links().invitations().issue(payload.getBytes(StandardCharsets.UTF_8))
                + RoutedSources.placeholders(settings.sourceNetworks());
    }
}
