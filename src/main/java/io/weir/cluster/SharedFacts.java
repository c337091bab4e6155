package io.weir.cluster;

import io.weir.cluster.facts.ClockReading;
import io.weir.cluster.facts.EngineFactListener;
import io.weir.cluster.facts.FactExchange;
import io.weir.cluster.facts.FactKey;
import io.weir.cluster.facts.FactNetwork;
import io.weir.cluster.facts.LocalChecks;
import io.weir.cluster.link.LinkKind;
import io.weir.engine.Conditions;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Cluster;
import io.weir.model.Cluster.Sync;
import io.weir.model.HealthCheck;
import io.weir.model.NodeId;
import io.weir.model.Outage;
import io.weir.model.Plural;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.policy.Decision;
import io.weir.policy.FactCounts;
import io.weir.policy.SharedFact;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link FactExchange}, which shares the health, circuit and drain state of targets with peers. This class
 * connects it to the engine and the network, and provides its thread and lock. Nothing is sent until {@link #start}.
 */
public final class SharedFacts implements Outbox, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(SharedFacts.class);
    private static final Duration TICK = Duration.ofMillis(200);
    private static final int EVENT_QUEUE_SIZE = 1024;
    private static final int GOSSIP_QUEUE_SIZE = 8192;

    private final FactExchange exchange;
    private final Scheduler scheduler = new Scheduler();
    private volatile Optional<Membership> membership = Optional.empty();
    private volatile Consumer<ClusterUpdate> engine = _ -> {};
    private volatile LocalChecks checks = LocalChecks.NONE;
    private volatile Supplier<Conditions> conditions = () -> Conditions.NONE;
    private volatile LongSupplier lostGossip = () -> 0;
    private long lostEvents;
    private List<ProxyStatus> configuredProxies = List.of();

    public SharedFacts(NodeId self, Cluster settings) {
        var listener = new EngineFactListener(self, this::nameOf, update -> engine.accept(update), () -> checks);
        Duration interval = settings.gossip().pushPull();
        this.exchange = new FactExchange(
                self, settings.sync(), interval, new MembershipNetwork(), listener, new Random(), readClock());
    }

    private final class MembershipNetwork implements FactNetwork {
        @Override
        public void gossip(byte[] frame) {
            membership.ifPresent(peers -> peers.gossip(frame));
        }

        @Override
        public boolean send(NodeId peer, byte[] frame) {
            Membership peers = membership.orElse(null);
            return peers != null && peers.send(peer, LinkKind.FACTS, frame);
        }
    }

    private String nameOf(NodeId node) {
        return membership.map(peers -> peers.nameOf(node)).orElse(node.name());
    }

    public void restore(Map<FactKey, SharedFact> stored, Conditions restored, Set<NodeId> draining) {
        runLocked(() -> exchange.restore(stored, restored, draining, readClock()));
    }

    public Map<FactKey, SharedFact> persistentFacts() {
        return locked(exchange::persistentFacts);
    }

    public List<Outage> disagreements() {
        return locked(exchange::disagreements).stream()
                .map(conflict -> new Outage(
                        Outage.Kind.HEALTH_DISPUTED,
                        conflict.local().target().toString(),
                        conflict.text(nameOf(conflict.peer()))))
                .toList();
    }

    private static ClockReading readClock() {
        return new ClockReading(System.nanoTime() / 1_000_000, System.currentTimeMillis());
    }

    public void start(Membership peers, Engine node, LocalChecks localChecks) {
        engine = node::report;
        conditions = () -> node.state().shareableConditions();
        checks = localChecks;
        membership = Optional.of(peers);
        runLocked(() -> exchange.start(readClock()));
        configure(node.snapshot());
        Subscription<MembershipEvent> events = peers.subscribe(EVENT_QUEUE_SIZE);
        Subscription<byte[]> gossip = peers.subscribeToGossip(GOSSIP_QUEUE_SIZE);
        lostGossip = gossip::lost;
        scheduler.consume("gossip", gossip, frame -> runLocked(() -> exchange.onGossip(frame, readClock())));
        peers.onFacts((peer, frame) -> {
            if (!locked(() -> exchange.onFrame(peer, frame, readClock()))) {
                throw new IllegalArgumentException(
                        "a frame of " + Plural.of(frame.length, "byte") + " from " + nameOf(peer) + " is malformed");
            }
        });
        peers.peers().forEach(peer -> runLocked(() -> exchange.peerUp(peer, readClock())));
        scheduler.loop("facts", () -> awaitAndTick(events, peers, node));
    }

    private void awaitAndTick(Subscription<MembershipEvent> events, Membership peers, Engine node)
            throws InterruptedException {
        events.next(TICK).ifPresent(event -> runLocked(() -> onMembershipEvent(event)));
        if (events.lost() > lostEvents) {
            lostEvents = events.lost();
            reconcile(peers);
        }
        configure(node.snapshot());
        runLocked(() -> exchange.tick(readClock()));
    }

    private void onMembershipEvent(MembershipEvent event) {
        switch (event.change()) {
            case JOIN, RESTART -> exchange.peerUp(event.node(), readClock());
            case LEAVE -> exchange.peerLeft(event.node(), readClock());
            case DEAD -> exchange.peerDied(event.node(), readClock());
            case SUSPECT, RECOVER, NAME_TAKEN -> {} // a suspected node may be alive, so its reports stay valid
        }
    }

    /** Rebuilds the set of peers after membership events were lost. */
    private void reconcile(Membership peers) {
        Set<NodeId> present = peers.peers();
        runLocked(() -> {
            Set<NodeId> known = exchange.peers();
            known.stream()
                    .filter(peer -> !present.contains(peer))
                    .forEach(peer -> exchange.peerDied(peer, readClock()));
            present.stream().filter(peer -> !known.contains(peer)).forEach(peer -> exchange.peerUp(peer, readClock()));
        });
    }

    private void configure(Snapshot snapshot) {
        snapshot.settings()
                .map(settings -> settings.control().drains().checkInterval())
                .ifPresent(interval -> runLocked(() -> exchange.drains().setCountInterval(interval)));
        if (snapshot.settings().isEmpty() || snapshot.hasProxiesOf(configuredProxies)) {
            return;
        }
        configuredProxies = snapshot.proxies();
        Set<ProxyTarget> targets =
                configuredProxies.stream().flatMap(ProxyStatus::proxyTargets).collect(Collectors.toSet());
        runLocked(() -> exchange.setTargets(targets, readClock()));
    }

    /** Runs the action under the lock. Catches and logs exceptions, so that they do not end the caller's loop. */
    private void runLocked(Runnable action) {
        try {
            synchronized (exchange) {
                action.run();
            }
        } catch (RuntimeException e) {
            LOG.error("internal error in the exchange of facts; continuing", e);
        }
    }

    private <T> T locked(Supplier<T> action) {
        synchronized (exchange) {
            return action.get();
        }
    }

    @Override
    public void sendDecisions(List<Decision> decisions) {
        runLocked(() -> exchange.onDecisions(decisions, readClock()));
    }

    @Override
    public void sendOverrides(Map<ProxyTarget, Optional<Boolean>> overrides) {
        runLocked(() -> exchange.onOverrides(overrides, readClock()));
    }

    @Override
    public void sendDrainCounts(Map<ProxyTarget, Long> remaining) {
        runLocked(() -> exchange.drains().publishCounts(remaining));
    }

    public boolean broadcast(Decision decision) {
        return locked(() -> exchange.broadcast(decision, readClock()));
    }

    /** Sets a callback that tells whether a former peer's flows still await takeover. */
    public void setUnclaimedFlowsTest(Predicate<NodeId> predicate) {
        runLocked(() -> exchange.drains().setUnclaimedFlowsTest(predicate));
    }

    public void setChecks(Map<ProxyTarget, HealthCheck> byTarget) {
        runLocked(() -> exchange.setChecks(byTarget, readClock()));
    }

    public void setSharing(Sync sync) {
        runLocked(() -> exchange.setSharing(sync, conditions, readClock()));
    }

    /** Starts to synchronize with all peers in the background. {@link #unsynchronizedPeers} shows the progress. */
    public void exchangeWithAll() {
        runLocked(() -> exchange.exchangeWithAll(readClock()));
    }

    public boolean isReady() {
        return locked(exchange::isReady);
    }

    public boolean isInSync(NodeId peer) {
        return locked(() -> exchange.peers().contains(peer)
                && !exchange.unsynchronizedPeers().contains(peer));
    }

    public Set<NodeId> unsynchronizedPeers() {
        return locked(exchange::unsynchronizedPeers);
    }

    /** Returns the shared state of all targets, including targets that are configured only on other nodes. */
    public Map<FactKey, SharedFact> facts() {
        return locked(exchange::facts);
    }

    public FactCounts counts() {
        return locked(exchange::counts).withGossipLost(lostGossip.getAsLong());
    }

    /** Stops sharing target state. State that was already received from peers stays in effect. */
    @Override
    public void close() {
        scheduler.close();
        membership = Optional.empty();
        engine = _ -> {};
    }
}
