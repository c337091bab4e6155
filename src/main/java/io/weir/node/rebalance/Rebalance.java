// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.admin.Rebalances.RebalanceStatus;
import io.weir.admin.Rebalances.RebalanceTargetView;
import io.weir.admin.Rebalances.RebalanceView;
import io.weir.admin.Rebalances.RunningRebalance;
import io.weir.engine.GroupName;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.State;
import io.weir.engine.facts.Steering;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Mode;
import io.weir.model.Plural;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.node.rebalance.ProxyGroups.Member;
import io.weir.node.rebalance.ProxyGroups.Pool;
import io.weir.node.rebalance.Rebalancer.NodeParts;
import io.weir.node.rebalance.Rebalancer.NodeRole;
import io.weir.policy.Imbalance;
import io.weir.stats.DataPathCounts.Failures;
import io.weir.stats.Failure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One rebalance of a proxy. The constructor plans how many connections each target may lose. Each step counts the
 * connections again, steers new connections to the targets below their share, and resets a part of the surplus.
 * Without steering, most clients would reconnect to the overloaded targets.
 */
final class Rebalance implements RunningRebalance {

    private static final Logger LOG = LoggerFactory.getLogger(Rebalance.class);

    /** How long the steering continues after the last reset, for clients that reconnect with a delay. */
    private static final Duration RECONNECT_TIMEOUT = Duration.ofSeconds(30);

    /** Removing the steering can fail until the space of earlier lookup tables is free again, after two seconds. */
    private static final int REMOVAL_TRIES = 4;

    private static final Comparator<Flow> BY_IDLE_TIME =
            Comparator.comparing(Flow::idle).thenComparing(Flow::age);

    private final NodeParts node;
    private final ProxyStatus proxy;
    private final ProxyGroups groups;
    private final int rate;
    private final Runnable onEnd;
    private final Desired configuration;
    private final NodeRole role;
    private final Set<Failures> failuresAtStart;

    /** The pools that have planned resets. */
    private final List<Pool> unbalanced;

    private final IdentityHashMap<Pool, Integer> openAtStart = new IdentityHashMap<>();
    private volatile Steering steering = Steering.NONE;
    private Optional<RebalanceView> result = Optional.empty();
    private OptionalLong lastStepMs = OptionalLong.empty();
    private long lastResetMs;

    /** The number of resets that the rate allows now. */
    private double credit;

    Rebalance(NodeParts node, ProxyStatus proxy, ProxyGroups groups, int rate, int maxResets, Runnable onEnd) {
        this.node = node;
        this.proxy = proxy;
        this.groups = groups;
        this.rate = rate;
        this.onEnd = onEnd;
        this.configuration = node.engine().state().desired().orElseThrow();
        this.role = node.role().get();
        this.failuresAtStart = Set.copyOf(node.counts().failures());
        count();
        this.unbalanced = groups.pools.values().stream()
                .filter(pool -> !imbalance(pool, 0).isWithin(Imbalance.TOLERANCE_PERCENT))
                .toList();
        unbalanced.forEach(pool -> openAtStart.put(pool, open(pool)));
        int[] surplus = unbalanced.stream()
                .flatMapToInt(pool -> IntStream.of(imbalance(pool, 0).surplus()))
                .map(count -> Math.max(0, count))
                .toArray();
        int[] planned = Imbalance.limited(surplus, maxResets);
        List<Member> members = members().toList();
        IntStream.range(0, planned.length).forEach(i -> members.get(i).planned = planned[i]);
    }

    RebalanceView plan() {
        return unbalanced.isEmpty()
                ? view(RebalanceStatus.BALANCED, "nothing to reset: the connections are balanced", List.of())
                : view(RebalanceStatus.PLANNED, "would reset up to " + Plural.of(planned(), "connection"), List.of());
    }

    @Override
    public synchronized RebalanceView step(long nowMs) {
        if (result.isPresent()) {
            return result.get();
        }
        if (lastStepMs.isEmpty()) {
            LOG.info(
                    "rebalance of {}: resetting up to {}, {} a second",
                    name(),
                    Plural.of(planned(), "connection"),
                    rate);
            lastResetMs = nowMs;
        }
        credit = Math.min(rate, credit + rate * (nowMs - lastStepMs.orElse(nowMs)) / 1000.0);
        lastStepMs = OptionalLong.of(nowMs);
        count();
        Optional<String> problem = change().or(this::newFailure);
        if (problem.isPresent()) {
            return stop(problem.get());
        }
        int[] surplus = unbalanced.stream().flatMapToInt(this::resettable).toArray();
        int left = IntStream.of(surplus).sum();
        if (left == 0 && unbalanced.stream().allMatch(this::isSettled)
                || nowMs - lastResetMs > RECONNECT_TIMEOUT.toMillis()) {
            return finish();
        }
        try {
            steer();
        } catch (CompletionException refused) {
            return stop("cannot steer new connections: "
                    + Optional.ofNullable(refused.getCause()).orElse(refused).getMessage());
        }
        // The steps shrink towards the end, so that the last clients can be steered to the last gaps.
        List<Flow> idlest = idlest(Imbalance.limited(surplus, Math.min((int) credit, Math.ceilDiv(left, 2))));
        if (!idlest.isEmpty()) {
            node.flows().end(idlest);
            credit -= idlest.size();
            lastResetMs = nowMs;
        }
        return view(RebalanceStatus.RUNNING, left > 0 ? progress() : "waiting for the clients to reconnect", idlest);
    }

    private void count() {
        groups.pools.values().forEach(pool -> pool.members().forEach(member -> member.open = 0));
        groups.walk(node.flows(), (member, _) -> member.open++);
    }

    private Imbalance imbalance(Pool pool, int absent) {
        return new Imbalance(
                pool.members().stream()
                        .map(member -> new Imbalance.Load(
                                pool.weights().getOrDefault(member.endpoint, 0), member.open, room(member)))
                        .toList(),
                absent);
    }

    private int room(Member member) {
        int limit = node.loads().limit(member.index);
        return limit == 0 ? Integer.MAX_VALUE : Math.max(0, limit - node.loads().open(member.index));
    }

    /** Estimates how many of the pool's clients were reset and have not reconnected. */
    private int absent(Pool pool) {
        int reset = pool.members().stream().mapToInt(member -> member.reset).sum();
        return Math.clamp(openAtStart.getOrDefault(pool, 0) - open(pool), 0, reset);
    }

    private static int open(Pool pool) {
        return pool.members().stream().mapToInt(member -> member.open).sum();
    }

    /** The surplus of each target, as far as the plan still allows to reset it. */
    private IntStream resettable(Pool pool) {
        int[] surplus = imbalance(pool, absent(pool)).surplus();
        return IntStream.range(0, surplus.length).map(i -> {
            Member member = pool.members().get(i);
            return Math.clamp(surplus[i], 0, member.planned - member.reset);
        });
    }

    private boolean isSettled(Pool pool) {
        return absent(pool) == 0 || imbalance(pool, 0).isWithin(0);
    }

    /** Describes a change that has made the plan obsolete. */
    private Optional<String> change() {
        State state = node.engine().state();
        if (!state.desired().equals(Optional.of(configuration))) {
            return Optional.of("the configuration has changed");
        }
        if (!new ProxyGroups(proxy, state).pools.keySet().equals(groups.pools.keySet())) {
            return Optional.of("a target has failed, or was drained, added or removed");
        }
        return node.role().get().equals(role)
                ? Optional.empty()
                : Optional.of("a VIP has moved, or a node has joined or left");
    }

    /** Detects a broken target that attracts the new connections. A health check may be slow, or not configured. */
    private Optional<String> newFailure() {
        Map<Integer, Endpoint> preferred = new HashMap<>();
        for (Pool pool : unbalanced) {
            pool.members().stream()
                    .filter(member -> steered(pool).containsKey(member.endpoint))
                    .forEach(member -> preferred.put(member.index, member.endpoint));
        }
        return node.counts().failures().stream()
                .filter(count -> count.place().proxy() == proxy.number()
                        && preferred.containsKey(count.place().target()))
                .filter(count -> isCausedByTarget(count.failure()) && !failuresAtStart.contains(count))
                .map(count ->
                        "a new connection to " + preferred.get(count.place().target()) + " has failed: "
                                + count.failure().meaning())
                .findFirst();
    }

    private boolean isCausedByTarget(Failure failure) {
        return switch (failure) {
            case REFUSED, NO_TARGET, NO_PORT -> true;
            // In direct return, the SYN of any port scanner counts as unanswered.
            case UNANSWERED -> proxy.proxy().option(ProxyOption.MODE) != Mode.DSR;
            case LIMITED ->
                configuration.settings().control().rateLimits().perTarget().isPresent();
            case INCOMPLETE, DENIED -> false;
        };
    }

    private Map<Endpoint, Integer> steered(Pool pool) {
        return steering.byWeights().getOrDefault(pool.weights(), Map.of());
    }

    /** Updates the steering, and waits until the data path has it. */
    private void steer() {
        Map<Map<Endpoint, Integer>, Map<Endpoint, Integer>> next = new HashMap<>();
        for (Pool pool : unbalanced) {
            int[] weights = imbalance(pool, absent(pool)).steering(algorithm() == Algorithm.LEAST_CONNECTIONS);
            Map<Endpoint, Integer> preferred = IntStream.range(0, weights.length)
                    .filter(i -> weights[i] > 0)
                    .boxed()
                    .collect(Collectors.toMap(i -> pool.members().get(i).endpoint, i -> weights[i]));
            if (!preferred.isEmpty()) {
                // The gaps shrink in proportion, so a new lookup table is needed only when the set of targets changes.
                next.put(pool.weights(), preferred.keySet().equals(steered(pool).keySet()) ? steered(pool) : preferred);
            }
        }
        if (!next.equals(steering.byWeights())) {
            steering = new Steering(next);
            node.engine().submit(new Event.Steer(name(), steering)).join();
        }
    }

    /** Selects the given number of longest idle connections of each target, and counts them as reset. */
    private List<Flow> idlest(int[] counts) {
        List<Member> members = members().toList();
        Map<Member, Integer> wanted = new HashMap<>();
        IntStream.range(0, counts.length)
                .filter(i -> counts[i] > 0)
                .forEach(i -> wanted.put(members.get(i), counts[i]));
        Map<Member, Queue<Flow>> found = new HashMap<>();
        if (!wanted.isEmpty()) {
            groups.walk(node.flows(), (member, flow) -> {
                Queue<Flow> queue = found.computeIfAbsent(member, _ -> new PriorityQueue<>(BY_IDLE_TIME));
                queue.add(flow);
                if (queue.size() > wanted.getOrDefault(member, 0)) {
                    queue.remove();
                }
            });
        }
        found.forEach((member, flows) -> member.reset += flows.size());
        return found.values().stream().flatMap(Collection::stream).toList();
    }

    private RebalanceView finish() {
        if (unbalanced.stream().allMatch(pool -> imbalance(pool, 0).isWithin(Imbalance.TOLERANCE_PERCENT))) {
            return end(RebalanceStatus.BALANCED, "the connections are balanced");
        }
        int absent = unbalanced.stream().mapToInt(this::absent).sum();
        return end(
                RebalanceStatus.INCOMPLETE,
                "the shares are not reached: "
                        + (absent > 0
                                ? Plural.of(absent, "client") + " did not reconnect to this node in time"
                                : "that needs more resets than planned, so run the command again"));
    }

    @Override
    public synchronized RebalanceView stop(String why) {
        return result.orElseGet(() -> end(RebalanceStatus.STOPPED, "stopped, because " + why));
    }

    private RebalanceView end(RebalanceStatus status, String outcome) {
        RebalanceView view = view(status, progress() + "; " + outcome, List.of());
        result = Optional.of(view);
        for (int tries = 1; lastStepMs.isPresent() && tries <= REMOVAL_TRIES; tries++) {
            try {
                node.engine().submit(new Event.Steer(name(), Steering.NONE)).join();
                break;
            } catch (CompletionException refused) {
                LOG.warn("rebalance of {}: cannot restore the weights: {}", name(), String.valueOf(refused.getCause()));
                LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
            }
        }
        onEnd.run();
        LOG.info("rebalance of {}: {}", name(), view.message());
        return view;
    }

    Optional<String> steering(GroupName group, Endpoint target) {
        return unbalanced.stream()
                .filter(pool -> pool.names().contains(group) && pool.weights().containsKey(target))
                .map(this::steered)
                .filter(preferred -> !preferred.isEmpty())
                .map(preferred -> preferred.containsKey(target)
                        ? "rebalancing: preferred for new connections"
                        : "rebalancing: gets almost no new connections")
                .findFirst();
    }

    private RebalanceView view(RebalanceStatus status, String message, List<Flow> reset) {
        List<RebalanceTargetView> targets = new ArrayList<>();
        for (Pool pool : status == RebalanceStatus.RUNNING ? List.<Pool>of() : groups.pools.values()) {
            String label = pool.names().stream().map(ProxyGroups::label).collect(Collectors.joining(", "));
            int[] shares = imbalance(pool, 0).shares();
            for (int i = 0; i < shares.length; i++) {
                Member member = pool.members().get(i);
                targets.add(new RebalanceTargetView(
                        label, member.endpoint.toString(), member.open, shares[i], member.planned, member.reset));
            }
        }
        List<String> clients =
                reset.stream().map(flow -> flow.client().toString()).toList();
        List<String> notes = status == RebalanceStatus.RUNNING ? List.of() : notes();
        return new RebalanceView(name(), status, message, planned(), reset(), targets, notes, clients);
    }

    private List<String> notes() {
        Settings settings = configuration.settings();
        List<String> notes = new ArrayList<>();
        groups.persistent.forEach(group -> notes.add("the group " + ProxyGroups.label(group)
                + " is left out, because :session-persistence would send its clients back"));
        if (settings.bgp().enabled()) {
            notes.add("this node resets and steers only its own connections, but clients may reconnect through"
                    + " another node: run the command on all active nodes at the same time");
        }
        boolean hasPeers =
                settings.bgp().enabled() || role.members() > 1 || !role.vips().isEmpty();
        if (hasPeers && algorithm().hashes() && !settings.control().cluster().sharesFlows()) {
            notes.add("without :sync-conntrack, most steered connections will break if they move to another node,"
                    + " because that node selects their target by hash");
        }
        return notes;
    }

    private String progress() {
        return "reset " + reset() + " of " + Plural.of(planned(), "connection");
    }

    private Stream<Member> members() {
        return unbalanced.stream().flatMap(pool -> pool.members().stream());
    }

    private int planned() {
        return members().mapToInt(member -> member.planned).sum();
    }

    private int reset() {
        return members().mapToInt(member -> member.reset).sum();
    }

    private Algorithm algorithm() {
        return proxy.proxy().algorithm(configuration.settings());
    }

    private String name() {
        return proxy.proxy().name();
    }
}
