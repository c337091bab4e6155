package io.weir.engine.loop;

import io.weir.engine.DataplaneException;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.Fact;
import io.weir.engine.facts.Failovers;
import io.weir.engine.facts.State;
import io.weir.engine.facts.StateFold;
import io.weir.engine.image.ActiveFlows;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Mailbox.PendingCommand;
import io.weir.engine.plan.ImagePlan;
import io.weir.engine.plan.ImagePlanner;
import io.weir.engine.plan.Installed;
import io.weir.engine.plan.ReuseDelay;
import io.weir.model.LogPause;
import io.weir.model.ProxyTarget;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the data path in sync with the configuration. Each iteration applies events to the state, computes the desired
 * map contents, writes the differences, and answers commands. Not thread-safe.
 */
final class Reconciliation {

    private static final Logger LOG = LoggerFactory.getLogger(Reconciliation.class);

    private static final int MAX_COMMANDS_PER_BATCH = 256;

    private static final String POSTPONED =
            "some groups, including a group of proxy '%s', keep their old weights until there is room for their new Maglev tables;"
                    + " if this lasts, write fewer groups, or give more of them the same targets and weights";

    private final Dataplane dataplane;
    private final Installer installer;
    private final ActiveFlows activeFlows;
    private final PeriodicCounts counts;
    private final RetirementChecks retirementChecks;
    private final SnapshotPublisher publisher;
    private final PeerUpdates peerUpdates;
    private final LogPause replanWarnings = new LogPause(Duration.ofMinutes(1), System::nanoTime);

    /** See {@link Engine#publishBeforeNextAttach}. Any thread may set this field. */
    volatile CompletableFuture<Void> snapshotBeforeAttach = CompletableFuture.completedFuture(null);

    private State state = State.INITIAL;
    private Optional<ImagePlan> plan = Optional.empty();
    private Backoff backoff = Backoff.NONE;
    /** Whether the cached next hops still need to be invalidated. */
    private boolean networkChanged;

    /** Targets to add to the BPF maps because replicated flows use them. */
    private Event.ReplicasStored replicas = Event.ReplicasStored.NONE;

    /** When to plan again, because the last plan did not fit into the BPF maps. */
    private long replanAt = Long.MAX_VALUE;

    private long countsAt = Long.MAX_VALUE;

    Reconciliation(
            Dataplane dataplane,
            ActiveFlows activeFlows,
            TargetCounters counters,
            SnapshotPublisher publisher,
            Outbox outbox) {
        this.dataplane = dataplane;
        this.installer = new Installer(dataplane);
        this.activeFlows = activeFlows;
        this.counts = new PeriodicCounts(counters, activeFlows, publisher::logError);
        this.retirementChecks = new RetirementChecks(activeFlows, publisher::logError);
        this.publisher = publisher;
        this.peerUpdates = new PeerUpdates(outbox);
    }

    boolean isReady() {
        return state.links().isPresent();
    }

    long nextAt() {
        return Math.min(retryAt(), countsAt);
    }

    private long retryAt() {
        return Math.min(
                Math.min(installer.retryAt(), replanAt), backoff.failures() > 0 ? backoff.retryAt() : Long.MAX_VALUE);
    }

    /** Handles queued events and due timers. Returns the number of events. */
    int runOnce(Mailbox mailbox, long now) {
        List<PendingCommand> commands = List.of();
        List<Fact> facts = mailbox.takeFacts();
        try {
            applyAll(facts, now);
            reportNetworkChange(now);
            commands = isReady() ? mailbox.takeCommands(MAX_COMMANDS_PER_BATCH) : List.of();
            List<Fact> late = commands.isEmpty() ? List.of() : mailbox.takeFacts();
            if (!late.isEmpty()) { // apply newly arrived events first, because the commands may depend on them
                sendToPeers();
                applyAll(late, now);
            }
            reconcileIfDue(commands, pollCounters(now) || !facts.isEmpty(), now);
        } catch (RuntimeException bug) {
            LOG.error("internal error in the engine; continuing", bug);
            onFailure(String.valueOf(bug), now);
            commands.forEach(command -> command.fail(bug));
            publishAfterError(bug);
        }
        sendToPeers();
        countsAt = counts.nextAt(state, now);
        return facts.size() + commands.size();
    }

    /** Publishes a snapshot after an unexpected error. If publishing fails, the next iteration tries again. */
    private void publishAfterError(RuntimeException bug) {
        try {
            publish();
        } catch (RuntimeException e) {
            LOG.error("cannot publish a snapshot after the error '{}': {}", bug.getMessage(), String.valueOf(e));
        }
    }

    /** Applies events to the state. Only changes caused by local events are sent to the peers. */
    private void applyAll(List<Fact> facts, long now) {
        peerUpdates.reset(state.conditions());
        for (Fact fact : facts) {
            if (fact instanceof Event.ExternalFact) {
                state = apply(state, fact, now);
            }
        }
        // Start tracking changes from here. The events above came from peers or from disk, and must not be sent back to
        // the peers.
        peerUpdates.reset(state.conditions());
        for (Fact fact : facts) {
            if (!(fact instanceof Event.ExternalFact)) {
                applyLocal(fact, now);
                networkChanged |= fact instanceof Event.NetworkChanged;
                if (fact instanceof Event.ReplicasStored stored) {
                    replicas = stored.mergeWith(replicas);
                }
            }
        }
    }

    private void applyLocal(Event event, long now) {
        state = StateFold.fold(state, event, now);
        peerUpdates.onEvent(event);
    }

    private State apply(State before, Event event, long now) {
        Map<ProxyTarget, Long> connections = plan.map(last -> counts.initialCounts(event, before, last.ids()))
                .orElse(Map.of());
        return StateFold.fold(before, event, connections, now);
    }

    private void sendToPeers() {
        try {
            peerUpdates.send(state);
        } catch (RuntimeException bug) {
            LOG.error("cannot send decisions to the peers", bug);
            publisher.logError(String.valueOf(bug));
        }
    }

    /** Tells the data path about a pending network change. A failed attempt is retried within a second. */
    private void reportNetworkChange(long now) {
        if (networkChanged) {
            try {
                dataplane.networkChanged();
                networkChanged = false;
            } catch (DataplaneException refused) {
                onFailure(String.valueOf(refused.getMessage()), now);
            }
        }
    }

    /** Reads the data path's counters if a read is due. Returns whether the state may have changed. */
    private boolean pollCounters(long now) {
        boolean isDue = countsAt <= now;
        try {
            if (isDue) {
                plan.flatMap(last -> counts.readIfDue(state, last, now)).ifPresent(event -> applyLocal(event, now));
            }
        } catch (DataplaneException e) {
            publisher.logError(String.valueOf(e.getMessage()));
        }
        return isDue;
    }

    private void reconcileIfDue(List<PendingCommand> commands, boolean factsChanged, long now) {
        Set<Integer> idle =
                plan.map(last -> retirementChecks.idleTargets(last, state, now)).orElse(Set.of());
        boolean retiring = retirementChecks.isDue(now)
                && plan.filter(last -> !last.retirements().since().isEmpty()).isPresent();
        if (isReady() && (factsChanged || retryAt() <= now || retiring || !commands.isEmpty() || !idle.isEmpty())) {
            for (List<PendingCommand> batch : Mailbox.batches(commands)) {
                reconcile(batch, idle, now);
                idle = Set.of(); // the commands may have put idle targets back in use
            }
        }
    }

    private void reconcile(List<PendingCommand> commands, Set<Integer> idle, long now) {
        State before = state;
        replanAt = Long.MAX_VALUE;
        boolean mustRollBack = before.isComplete() && commands.stream().anyMatch(PendingCommand::isReplace);
        try {
            Installed installed = installed(idle, now);
            publisher.clearError();
            List<PendingCommand> accepted = accept(commands, installed, now);
            Map<String, String> hookErrors = install(now);
            Optional<DataplaneException> failure = commandFailure(hookErrors);
            if (accepted.isEmpty() || failure.isEmpty()) {
                hookErrors.values().forEach(message -> LOG.warn("{}", message));
            }
            if (failure.isPresent() && mustRollBack) {
                throw failure.get();
            }
            LostOverrides.warnings(before, state).forEach(LOG::warn);
            sendToPeers(); // send the change to the peers before the commands complete
            publish();
            for (PendingCommand command : accepted) {
                failure.ifPresentOrElse(command::fail, () -> command.result().complete(publisher.latest()));
            }
        } catch (DataplaneException refused) {
            onFailure(String.valueOf(refused.getMessage()), now);
            if (mustRollBack) {
                rollBack(before, now);
            }
            publish();
            // Fail all pending commands. A command that was already refused keeps its first error.
            commands.forEach(command -> command.fail(refused));
        } catch (RuntimeException bug) {
            if (mustRollBack) {
                rollBack(before, now);
            }
            throw bug;
        }
    }

    private Installed installed(Set<Integer> idle, long now) {
        Supplier<Map<Integer, Duration>> oldest = () -> retirementChecks.oldestFlows(now);
        return new Installed(installer.installed(), idle, replicas.targets(), oldest, retirementChecks.isDue(now));
    }

    /** Applies the plan. Returns new errors per interface. */
    private Map<String, String> install(long now) {
        Map<String, String> hookErrors =
                plan.isPresent() ? installer.install(plan.get().image(), now, this::beforeAttach) : Map.of();
        backoff = Backoff.NONE;
        hookErrors.values().forEach(publisher::countError);
        return hookErrors;
    }

    private void beforeAttach() {
        if (!snapshotBeforeAttach.isDone()) {
            publish();
            publisher.wake();
            snapshotBeforeAttach.complete(null);
        }
    }

    private void rollBack(State before, long now) {
        state = before;
        try {
            replan(before, installed(Set.of(), now), now, false);
            publisher.clearError();
            install(now).values().forEach(message -> LOG.warn("{}", message));
        } catch (RuntimeException refused) {
            onFailure(String.valueOf(refused.getMessage()), now);
        }
    }

    /** Applies a batch of commands. If that fails, applies them one by one, and refuses only the faulty ones. */
    private List<PendingCommand> accept(List<PendingCommand> commands, Installed installed, long now) {
        State next = state;
        List<PendingCommand> applied = new ArrayList<>();
        for (PendingCommand command : commands) {
            try {
                State changed = apply(next, command.event(), now);
                installer.requireSniSupport(next, changed);
                next = changed;
                applied.add(command);
            } catch (RuntimeException refused) {
                publisher.countRefusal();
                command.fail(refused);
            }
        }
        try {
            // A command must be in effect when it returns, so only other changes may be applied in steps.
            replan(next, installed, now, applied.isEmpty());
            return applied;
        } catch (RuntimeException refused) {
            if (applied.isEmpty()) {
                replanLater(String.valueOf(refused.getMessage()), now);
                state = state.at(now); // otherwise a finished slow start stays due, and the engine never pauses
                return applied;
            }
            if (applied.size() == 1) {
                publisher.countRefusal();
                applied.getFirst().fail(refused);
                return accept(List.of(), installed, now);
            }
            List<PendingCommand> accepted = new ArrayList<>();
            applied.forEach(command -> accepted.addAll(accept(List.of(command), installed, now)));
            return accepted;
        }
    }

    private void replan(State desired, Installed installed, long now, boolean mayPostpone) {
        State next = desired.at(now);
        if (next.isComplete()) {
            ImagePlan before =
                    plan.orElseGet(() -> ImagePlan.recovered(installed.image(), activeFlows.highestProxy(), now));
            ImagePlan planned = ImagePlanner.derive(next, before, installed, now, mayPostpone);
            State withFailovers = Failovers.apply(next, planned.statuses(), now);
            if (withFailovers != next) {
                next = withFailovers.at(now);
                planned = ImagePlanner.derive(next, before, installed, now, mayPostpone);
            }
            planned.postponed().stream()
                    .map(ProxyTarget::proxy)
                    .min(String::compareTo)
                    .ifPresent(proxy -> replanLater(POSTPONED.formatted(proxy), now));
            plan = Optional.of(planned);
            replicas = Event.ReplicasStored.NONE;
        }
        state = next;
    }

    /** Plans again when the tables that were freed by now can be reused. Logs at most once a minute. */
    private void replanLater(String error, long now) {
        replanAt = now + ReuseDelay.IN_FLIGHT_MS;
        replanWarnings.write(_ -> LOG.warn("{}", error));
        publisher.countError(error);
    }

    /** Combines the errors from attaching to interfaces into one exception. */
    private Optional<DataplaneException> commandFailure(Map<String, String> hookErrors) {
        return hookErrors.entrySet().stream()
                // Tolerate errors on interfaces that carry only replies. Those replies can be translated at egress.
                .filter(error -> !plan.orElseThrow().hooks().isOnlyForReplies(state, error.getKey()))
                .map(Map.Entry::getValue)
                .reduce((first, second) -> first + "; " + second)
                .map(message -> new DataplaneException(message, 0));
    }

    private void onFailure(String message, long now) {
        backoff = backoff.failed(now);
        publisher.logError(message);
    }

    private void publish() {
        publisher.publish(state, plan, installer);
    }
}
