package io.weir.engine.loop;

import io.weir.engine.DataplaneException;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.Command;
import io.weir.engine.facts.Event.Fact;
import io.weir.engine.facts.Failovers;
import io.weir.engine.facts.State;
import io.weir.engine.facts.StateFold;
import io.weir.engine.image.ActiveFlows;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Mailbox.Letter;
import io.weir.engine.plan.Hooks;
import io.weir.engine.plan.ImagePlan;
import io.weir.engine.plan.ImagePlanner;
import io.weir.engine.plan.Installed;
import io.weir.engine.plan.ReuseDelay;
import io.weir.engine.plan.SnapshotBuilder;
import io.weir.model.ProxyTarget;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings the data path in line with the configuration, turn by turn: folds events into the state, plans the image, writes the
 * differences, and answers commands. Used by one thread only.
 */
final class Reconciliation {

    private static final Logger LOG = LoggerFactory.getLogger(Reconciliation.class);

    /** Most commands that share one plan. */
    private static final int BATCH = 256;

    /** How often the flows of removed targets are counted. A target's index is free when none is left. */
    private static final long IDLE_CHECK_MS = 5_000;

    private final Installer installer;
    private final ActiveFlows activeFlows;
    private final PeriodicCounts counts;
    private final RetirementChecks retirementChecks;
    private final SnapshotPublisher outlet;
    private final PeerUpdates mail;

    private State state = State.UNKNOWN;
    private volatile State published = State.UNKNOWN;
    private Optional<ImagePlan> derivation = Optional.empty();
    private Backoff backoff = Backoff.NONE;
    /** Whether the data path must still be told. */
    private boolean networkChanged;

    private long nextIdleCheck = Long.MIN_VALUE;
    private long countsAt = Long.MAX_VALUE;
    private long errors;
    private long refusals;
    private Optional<String> lastError = Optional.empty();

    Reconciliation(
            Dataplane dataplane,
            ActiveFlows activeFlows,
            TargetCounters tallies,
            SnapshotPublisher outlet,
            PeerUpdates mail) {
        this.installer = new Installer(dataplane);
        this.activeFlows = activeFlows;
        this.counts = new PeriodicCounts(tallies, activeFlows);
        this.retirementChecks = new RetirementChecks(activeFlows);
        this.outlet = outlet;
        this.mail = mail;
    }

    /** The state behind the latest snapshot. Any thread may call this. */
    State published() {
        return published;
    }

    /** Commands stay in the mailbox until the interfaces are known. */
    boolean isReady() {
        return state.links().isPresent();
    }

    /** The next time at which something is due without an event. */
    long nextAt() {
        long retryAt = Math.min(installer.retryAt(), backoff.failures() > 0 ? backoff.retryAt() : Long.MAX_VALUE);
        return Math.min(retryAt, countsAt);
    }

    /** Handles what waits in the mailbox and what is due. Returns the number of events. */
    int turn(Mailbox mailbox, long now) {
        List<Letter> letters = List.of();
        List<Fact> facts = mailbox.takeFacts();
        try {
            fold(facts, now);
            tellNetworkChanged(now);
            letters = isReady() ? mailbox.takeLetters(BATCH) : List.of();
            List<Fact> late = letters.isEmpty() ? List.of() : mailbox.takeFacts();
            if (!late.isEmpty()) { // a command relies on the facts that its caller has told before it
                tellPeers();
                fold(late, now);
            }
            turn(letters, count(now) || !facts.isEmpty(), now);
        } catch (RuntimeException broken) {
            LOG.error("the engine goes on after an error of its own", broken);
            failed(String.valueOf(broken), now);
            letters.forEach(letter -> letter.answer().completeExceptionally(broken));
            publishAfter(broken);
        }
        tellPeers();
        countsAt = counts.nextAt(state, now);
        return facts.size() + letters.size();
    }

    /** Publishing may fail for the same reason. The next turn publishes then. */
    private void publishAfter(RuntimeException broken) {
        try {
            publish();
        } catch (RuntimeException again) {
            LOG.error("what came of '{}' is not published: {}", broken.getMessage(), String.valueOf(again));
        }
    }

    /** Folds the peers' facts first: later changes are this node's own decisions. */
    private void fold(List<Fact> facts, long now) {
        mail.begin(state.conditions());
        for (Fact fact : facts) {
            if (fact instanceof Event.ExternalFact) {
                state = StateFold.fold(
                        state, fact instanceof Event.PeerNews news ? news.counting(connections(news)) : fact, now);
            }
        }
        mail.begin(state.conditions());
        for (Fact fact : facts) {
            if (!(fact instanceof Event.ExternalFact)) {
                state = StateFold.fold(state, fact, now);
                mail.folded(fact);
                networkChanged |= fact instanceof Event.NetworkChanged;
            }
        }
    }

    /** A drain that a peer began starts here with the present number of connections. */
    private Map<ProxyTarget, Long> connections(Event.PeerNews news) {
        Map<ProxyTarget, Long> connections = new HashMap<>();
        news.drains().forEach((target, drain) -> {
            if (drain.isDrained() && !state.conditions().isDrained(target)) {
                connections.put(target, connections(target));
            }
        });
        return connections;
    }

    /** If the connections cannot be counted, the drain begins all the same. */
    private long connections(ProxyTarget target) {
        try {
            return counts.connections(Optional.of(target.proxy()), target.endpoint(), numbers())
                    .getOrDefault(target.proxy(), 0L);
        } catch (DataplaneException unreadable) {
            noted(String.valueOf(unreadable.getMessage()));
            return 0;
        }
    }

    private void tellPeers() {
        try {
            mail.send(state);
        } catch (RuntimeException broken) {
            LOG.error("the peers were not told what was decided", broken);
            noted(String.valueOf(broken));
        }
    }

    /** If this fails, the next turn tries again, within a second. */
    private void tellNetworkChanged(long now) {
        if (networkChanged) {
            try {
                installer.networkChanged();
                networkChanged = false;
            } catch (DataplaneException refused) {
                failed(String.valueOf(refused.getMessage()), now);
            }
        }
    }

    /** @return whether time or counts may have changed something */
    private boolean count(long now) {
        boolean isDue = countsAt <= now;
        try {
            if (isDue) {
                Optional<Event.Counted> counted = counts.due(state, numbers(), now);
                state = counted.map(event -> StateFold.fold(state, event, now)).orElse(state);
                counted.ifPresent(mail::folded);
            }
        } catch (DataplaneException unreadable) {
            noted(String.valueOf(unreadable.getMessage()));
        }
        return isDue;
    }

    private PeriodicCounts.Numbers numbers() {
        return derivation
                .map(ImagePlan::ids)
                .map(ids -> new PeriodicCounts.Numbers(ids.targets().endpoints(), ids.proxies()))
                .orElse(PeriodicCounts.Numbers.NONE);
    }

    private void turn(List<Letter> letters, boolean factsChanged, long now) {
        Set<Integer> idle = idleTargets(now);
        boolean due = (backoff.failures() > 0 && backoff.allows(now)) || installer.retryAt() <= now;
        boolean retires = retirementChecks.isDue(now)
                && derivation
                        .filter(plan -> !plan.retirements().since().isEmpty())
                        .isPresent();
        if (isReady() && (factsChanged || due || retires || !letters.isEmpty() || !idle.isEmpty())) {
            Set<Integer> first = idle; // a target that is idle now may not be idle after the first batch
            for (List<Letter> batch : Mailbox.batches(letters)) {
                reconcile(batch, first, now);
                first = Set.of();
            }
        }
    }

    private void reconcile(List<Letter> letters, Set<Integer> idle, long now) {
        State before = state;
        List<Letter> accepted = List.of();
        try {
            Installed installed = installed(idle, now);
            lastError = Optional.empty();
            accepted = accept(letters, installed, now);
            Map<String, String> hookErrors = install(now);
            List<String> asked = asked(hookErrors);
            boolean isTold = !accepted.isEmpty() && !asked.isEmpty(); // the caller reports the failure
            if (!isTold) {
                hookErrors.values().forEach(message -> LOG.warn("{}", message));
            }
            if (!asked.isEmpty() && isTakenBack(letters, before)) {
                throw new DataplaneException(String.join("; ", asked), 0);
            }
            tellPeers(); // before the answer, so that the caller can store a decision together with its fact
            publish();
            answer(accepted, asked);
        } catch (DataplaneException refused) {
            failed(String.valueOf(refused.getMessage()), now);
            if (isTakenBack(letters, before)) {
                takeBack(before, now);
            }
            publish();
            // Commands that accept() refused have their answer already. Completing a future twice changes nothing.
            letters.forEach(letter -> letter.answer().completeExceptionally(refused));
        } catch (RuntimeException broken) {
            if (isTakenBack(letters, before)) {
                takeBack(before, now);
            }
            throw broken;
        }
    }

    private Installed installed(Set<Integer> idle, long now) {
        return new Installed(
                installer.installed(), idle, () -> retirementChecks.oldestFlows(now), retirementChecks.isDue(now));
    }

    /** @return new failures of hooks by interface */
    private Map<String, String> install(long now) {
        Map<String, String> hookErrors =
                derivation.isPresent() ? installer.install(derivation.get().image(), now) : Map.of();
        backoff = Backoff.NONE;
        hookErrors.values().forEach(this::countError);
        return hookErrors;
    }

    /** Before the first configuration there is nothing to restore. */
    private static boolean isTakenBack(List<Letter> letters, State before) {
        return before.isComplete() && letters.stream().anyMatch(letter -> letter.command() instanceof Event.Replace);
    }

    /** Restores the previous state. Writes that fail now are tried again. */
    private void takeBack(State before, long now) {
        state = before;
        try {
            derive(before, installed(Set.of(), now), now);
            lastError = Optional.empty();
            install(now).values().forEach(message -> LOG.warn("{}", message));
        } catch (RuntimeException refused) {
            failed(String.valueOf(refused.getMessage()), now);
        }
    }

    /** Applies all commands at once. If that fails, applies them one by one, so that only the faulty ones are refused. */
    private List<Letter> accept(List<Letter> letters, Installed installed, long now) {
        State next = state;
        List<Letter> folded = new ArrayList<>();
        for (Letter letter : letters) {
            try {
                State changed = StateFold.fold(next, counted(letter.command()), now);
                installer.requireServable(next.desired(), changed.desired());
                next = changed;
                folded.add(letter);
            } catch (RuntimeException refused) {
                refusals++;
                letter.answer().completeExceptionally(refused);
            }
        }
        try {
            derive(next, installed, now);
            return folded;
        } catch (RuntimeException refused) {
            if (folded.isEmpty()) {
                noted(String.valueOf(refused.getMessage()));
                return folded;
            }
            if (folded.size() == 1) {
                folded.getFirst().answer().completeExceptionally(refused);
                return accept(List.of(), installed, now);
            }
            List<Letter> accepted = new ArrayList<>();
            folded.forEach(letter -> accepted.addAll(accept(List.of(letter), installed, now)));
            return accepted;
        }
    }

    /** Adds the present counts to commands that need them. */
    private Command counted(Command command) {
        return command instanceof Event.StartDrain drain
                ? drain.counting(counts.connections(drain.proxy(), drain.target(), numbers()))
                : command;
    }

    private void derive(State wanted, Installed installed, long now) {
        State next = wanted.at(now);
        if (next.isComplete()) {
            ImagePlan before =
                    derivation.orElseGet(() -> ImagePlan.recovered(installed.image(), activeFlows.highestProxy(), now));
            ImagePlan planned = ImagePlanner.derive(next, before, installed, now);
            State settled = Failovers.settled(next, planned.statuses(), now);
            if (settled != next) {
                next = settled.at(now);
                planned = ImagePlanner.derive(next, before, installed, now);
            }
            derivation = Optional.of(planned);
        }
        state = next;
    }

    /**
     * Failures that concern the caller. An interface that only the routing table named does not fail a command: replies from
     * there are translated where they leave the host.
     */
    private List<String> asked(Map<String, String> hookErrors) {
        return hookErrors.entrySet().stream()
                .filter(error -> derivation
                        .filter(known -> Hooks.isOnlyFound(state, known.replies(), error.getKey()))
                        .isEmpty())
                .map(Map.Entry::getValue)
                .toList();
    }

    private void answer(List<Letter> accepted, List<String> hookErrors) {
        for (Letter letter : accepted) {
            if (hookErrors.isEmpty()) {
                letter.answer().complete(outlet.last());
            } else {
                letter.answer().completeExceptionally(new DataplaneException(String.join("; ", hookErrors), 0));
            }
        }
    }

    private Set<Integer> idleTargets(long now) {
        if (derivation.isEmpty() || state.desired().isEmpty() || now < nextIdleCheck) {
            return Set.of();
        }
        nextIdleCheck = now + IDLE_CHECK_MS;
        Set<Integer> idle = new HashSet<>();
        try {
            for (int index : ReuseDelay.waiting(
                    derivation.get().ids(), state.desired().get().settings(), now)) {
                if (activeFlows.flowsOn(index) <= 0) {
                    idle.add(index);
                }
            }
        } catch (DataplaneException unreadable) {
            noted(String.valueOf(unreadable.getMessage()));
        }
        return idle;
    }

    private void failed(String message, long now) {
        backoff = backoff.failed(now);
        noted(message);
    }

    private void noted(String message) {
        countError(message);
        LOG.warn("{}", message);
    }

    private void countError(String message) {
        errors++;
        lastError = Optional.of(message);
    }

    private void publish() {
        published = state;
        Snapshot last = outlet.last();
        boolean synchronised =
                derivation.isPresent() && installer.holds(derivation.get().image());
        Snapshot base = derivation.isPresent()
                ? SnapshotBuilder.of(state, derivation.get(), installer.outcome(), last)
                : Snapshot.NONE;
        outlet.publish(
                new Snapshot(
                        last.generation() + 1,
                        synchronised,
                        base.settings(),
                        base.proxies(),
                        base.hooks(),
                        base.targets(),
                        base.proxyNames(),
                        state.conditions(),
                        lastError.or(installer::hookError),
                        errors,
                        refusals),
                state.checks());
    }
}
