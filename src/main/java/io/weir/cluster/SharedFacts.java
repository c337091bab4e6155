package io.weir.cluster;

import io.weir.cluster.facts.ClockReading;
import io.weir.cluster.facts.EngineFactListener;
import io.weir.cluster.facts.FactExchange;
import io.weir.cluster.facts.FactKey;
import io.weir.cluster.facts.FactNetwork;
import io.weir.cluster.facts.LocalChecks;
import io.weir.engine.Conditions;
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
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects the {@link FactExchange} to the engine and the membership, and gives it clocks, a thread and a lock. It is
 * created before the engine, which sends its decisions here, and is inactive until {@link #start}.
 */
public final class SharedFacts implements Outbox, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(SharedFacts.class);
    private static final Duration TICK = Duration.ofMillis(200);
    private static final int EVENTS_WAITING = 1024;

    private final FactExchange exchange;
    private volatile Optional<Membership> membership = Optional.empty();
    private volatile Consumer<ClusterUpdate> engine = _ -> {};
    private volatile LocalChecks checks = LocalChecks.NONE;
    private volatile Supplier<Conditions> conditions = () -> Conditions.NONE;
    private volatile boolean closed;
    private List<ProxyStatus> seen = List.of();

    public SharedFacts(NodeId self, Cluster settings) {
        this.exchange = new FactExchange(
                self,
                settings.sync(),
                settings.gossip().pushPull(),
                new MembershipNetwork(),
                new EngineFactListener(self, this::nameOf, update -> engine.accept(update), () -> checks),
                new Random(),
                readClock());
    }

    /** Sends frames through the membership's links and gossip. Sends nothing before {@link #start}. */
    private final class MembershipNetwork implements FactNetwork {
        @Override
        public void gossip(byte[] frame) {
            membership.ifPresent(peers -> peers.gossip(frame));
        }

        @Override
        public boolean send(NodeId peer, byte[] frame) {
            return membership.map(peers -> peers.sendFacts(peer, frame)).orElse(false);
        }
    }

    private String nameOf(NodeId node) {
        return membership.map(peers -> peers.nameOf(node)).orElse(node.name());
    }

    /** See {@link FactExchange#restore}. */
    public void restore(Map<FactKey, SharedFact> stored, Conditions restored, Set<NodeId> draining) {
        runLocked(() -> exchange.restore(stored, restored, draining, readClock()));
    }

    /** The facts that must outlive this process. */
    public Map<FactKey, SharedFact> lasting() {
        return locked(exchange::lasting);
    }

    /** The targets whose health checks have different results here and on a peer. */
    public List<Outage> disagreements() {
        return locked(exchange::disagreements).stream()
                .map(found -> new Outage(
                        Outage.Kind.HEALTH_DISPUTED,
                        found.here().target().toString(),
                        found.text(nameOf(found.peer()))))
                .toList();
    }

    private static ClockReading readClock() {
        return new ClockReading(System.nanoTime() / 1_000_000, System.currentTimeMillis());
    }

    /**
     * Starts exchanging facts with the members, and passes them to the engine.
     *
     * @param own this node's health checks
     */
    public SharedFacts start(Membership peers, Engine node, LocalChecks own) {
        engine = node::tell;
        conditions = () -> node.state().shareableConditions();
        checks = own;
        membership = Optional.of(peers);
        runLocked(() -> exchange.start(readClock()));
        configure(node.snapshot());
        Subscription<MembershipEvent> events = peers.subscribe(EVENTS_WAITING);
        peers.onGossip(frame -> locked(() -> exchange.gossiped(frame, readClock())));
        peers.onFacts((peer, frame) -> {
            if (!locked(() -> exchange.received(peer, frame, readClock()))) {
                throw new IllegalArgumentException(
                        "a frame of " + Plural.of(frame.length, "byte") + " from " + nameOf(peer) + " is malformed");
            }
        });
        peers.present().stream()
                .filter(peer -> !peer.equals(peers.self()))
                .forEach(peer -> runLocked(() -> exchange.up(peer, readClock())));
        Thread.ofVirtual().name("weir-facts").start(() -> run(events, peers, node));
        return this;
    }

    private void run(Subscription<MembershipEvent> events, Membership peers, Engine node) {
        long lost = 0;
        try (events) {
            while (!closed) {
                events.next(TICK).ifPresent(this::follow);
                if (events.lost() > lost) {
                    lost = events.lost();
                    reconcile(peers);
                }
                configure(node.snapshot());
                runLocked(() -> exchange.tick(readClock()));
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void follow(MembershipEvent event) {
        switch (event) {
            case MembershipEvent.Joined joined -> runLocked(() -> exchange.up(joined.node(), readClock()));
            case MembershipEvent.Restarted again -> runLocked(() -> exchange.up(again.node(), readClock()));
            case MembershipEvent.Left left -> runLocked(() -> exchange.left(left.node(), readClock()));
            case MembershipEvent.Died died -> runLocked(() -> exchange.died(died.node(), readClock()));
            case MembershipEvent.Suspected _, MembershipEvent.Recovered _, MembershipEvent.NameTaken _ -> {
                // The node may be alive, so its facts stay valid.
            }
        }
    }

    /** Compares the current members with the known ones, after membership events were lost. */
    private void reconcile(Membership peers) {
        Set<NodeId> present = new HashSet<>(peers.present());
        present.remove(peers.self());
        runLocked(() -> {
            Set<NodeId> known = exchange.peers();
            known.stream().filter(peer -> !present.contains(peer)).forEach(peer -> exchange.died(peer, readClock()));
            present.stream().filter(peer -> !known.contains(peer)).forEach(peer -> exchange.up(peer, readClock()));
        });
    }

    private void configure(Snapshot snapshot) {
        snapshot.settings()
                .map(settings -> settings.control().drains().checkInterval())
                .ifPresent(interval -> runLocked(() -> exchange.drains().drainCountInterval(interval)));
        if (snapshot.settings().isEmpty() || snapshot.hasProxiesOf(seen)) {
            return;
        }
        seen = snapshot.proxies();
        Set<ProxyTarget> targets = new HashSet<>();
        seen.forEach(proxy -> proxy.endpoints()
                .forEach(endpoint -> targets.add(new ProxyTarget(proxy.proxy().name(), endpoint))));
        runLocked(() -> exchange.configured(targets, readClock()));
    }

    /** Logs exceptions, so that they do not end the caller's loop. */
    private void runLocked(Runnable step) {
        try {
            locked(() -> {
                step.run();
                return true;
            });
        } catch (RuntimeException broken) {
            LOG.error("internal error in the exchange of facts; continuing", broken);
        }
    }

    private <T> T locked(Supplier<T> step) {
        synchronized (exchange) {
            return step.get();
        }
    }

    @Override
    public void decided(List<Decision> decisions) {
        runLocked(() -> exchange.decided(decisions, readClock()));
    }

    @Override
    public void forced(Map<ProxyTarget, Optional<Boolean>> overrides) {
        runLocked(() -> exchange.forced(overrides, readClock()));
    }

    @Override
    public void counted(Map<ProxyTarget, Long> remaining) {
        runLocked(() -> exchange.drains().counted(remaining));
    }

    /**
     * Shares an operator's decision, which overrides all facts, including this node's.
     *
     * @return false if this kind is not shared, or if the target is not configured here and the store is full
     */
    public boolean broadcast(Decision decision) {
        return locked(() -> exchange.broadcast(decision, readClock()));
    }

    /** @param held tests whether this node has replicated flows of a peer that are still unclaimed */
    public void unclaimedFlows(Predicate<NodeId> held) {
        runLocked(() -> exchange.drains().unclaimedFlows(held));
    }

    /** Sets the health checks of all configured targets. Peers may run some of them. */
    public void checks(Map<ProxyTarget, HealthCheck> all) {
        runLocked(() -> exchange.checks(all, readClock()));
    }

    /** Changes which kinds of facts are shared. See {@link FactExchange#share}. */
    public void share(Sync sync) {
        runLocked(() -> exchange.share(sync, conditions, readClock()));
    }

    /** Compares digests with all peers now. The comparison is complete when {@link #undrawn} is empty. */
    public void exchangeWithAll() {
        runLocked(() -> exchange.exchangeWithAll(readClock()));
    }

    /** See {@link FactExchange#isReady}. */
    public boolean isReady() {
        return locked(exchange::isReady);
    }

    /** The peers whose facts have not been fetched since they came up, or since {@link #exchangeWithAll}. */
    public Set<NodeId> undrawn() {
        return locked(exchange::undrawn);
    }

    /** All facts, including those about targets that are not configured here. */
    public Map<FactKey, SharedFact> facts() {
        return locked(exchange::facts);
    }

    public FactCounts counts() {
        return locked(exchange::counts)
                .withGossipLost(membership.map(Membership::lostGossip).orElse(0L));
    }

    /** Stops the exchange. The engine keeps the facts that it has. */
    @Override
    public void close() {
        closed = true;
        membership = Optional.empty();
        engine = _ -> {};
    }
}
