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
import io.weir.engine.plan.Hooks;
import io.weir.engine.plan.ImagePlan;
import io.weir.engine.plan.ImagePlanner;
import io.weir.engine.plan.Installed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings the data path in line with the configuration. Each iteration applies events to the state, plans the image,
 * writes the differences, and answers commands. Used by one thread only.
 */
final class Reconciliation {

    private static final Logger LOG = LoggerFactory.getLogger(Reconciliation.class);

    /** Maximum number of commands that share one plan. */
    private static final int BATCH = 256;

    private final Installer installer;
    private final ActiveFlows activeFlows;
    private final PeriodicCounts counts;
    private final RetirementChecks retirementChecks;
    private final SnapshotPublisher publisher;
    private final PeerUpdates peerUpdates;

    private State state = State.UNKNOWN;
    private Optional<ImagePlan> plan = Optional.empty();
    private Backoff backoff = Backoff.NONE;
    /** Whether a network change must still be reported to the data path. */
    private boolean networkChanged;

    private long countsAt = Long.MAX_VALUE;

    Reconciliation(
            Dataplane dataplane,
            ActiveFlows activeFlows,
            TargetCounters tallies,
            SnapshotPublisher publisher,
            Outbox outbox) {
        this.installer = new Installer(dataplane);
        this.activeFlows = activeFlows;
        this.counts = new PeriodicCounts(tallies, activeFlows, publisher::logError);
        this.retirementChecks = new RetirementChecks(activeFlows, publisher::logError);
        this.publisher = publisher;
        this.peerUpdates = new PeerUpdates(outbox);
    }

    /** Whether the interfaces are known. Until then, commands stay in the mailbox. */
    boolean isReady() {
        return state.links().isPresent();
    }

    /** The next time at which something is due without an event. */
    long nextAt() {
        long retryAt = Math.min(installer.retryAt(), backoff.failures() > 0 ? backoff.retryAt() : Long.MAX_VALUE);
        return Math.min(retryAt, countsAt);
    }

    /** Handles queued events and due timers. Returns the number of events. */
    int turn(Mailbox mailbox, long now) {
        List<PendingCommand> commands = List.of();
        List<Fact> facts = mailbox.takeFacts();
        try {
            fold(facts, now);
            reportNetworkChange(now);
            commands = isReady() ? mailbox.takeCommands(BATCH) : List.of();
            List<Fact> late = commands.isEmpty() ? List.of() : mailbox.takeFacts();
            if (!late.isEmpty()) { // a command may rely on facts that its caller sent before it
                sendToPeers();
                fold(late, now);
            }
            turn(commands, count(now) || !facts.isEmpty(), now);
        } catch (RuntimeException broken) {
            LOG.error("internal error in the engine; continuing", broken);
            failed(String.valueOf(broken), now);
            commands.forEach(command -> command.answer().completeExceptionally(broken));
            publishAfter(broken);
        }
        sendToPeers();
        countsAt = counts.nextAt(state, now);
        return facts.size() + commands.size();
    }

    /** Publishes a snapshot after an internal error. If that fails too, the next iteration publishes one. */
    private void publishAfter(RuntimeException broken) {
        try {
            publish();
        } catch (RuntimeException again) {
            LOG.error("cannot publish a snapshot after the error '{}': {}", broken.getMessage(), String.valueOf(again));
        }
    }

    /** Applies the peers' facts first, so that all later changes count as this node's own decisions. */
    private void fold(List<Fact> facts, long now) {
        peerUpdates.begin(state.conditions());
        for (Fact fact : facts) {
            if (fact instanceof Event.ExternalFact) {
                state = StateFold.fold(state, counts.withConnections(fact, state, plan), now);
            }
        }
        peerUpdates.begin(state.conditions());
        for (Fact fact : facts) {
            if (!(fact instanceof Event.ExternalFact)) {
                state = StateFold.fold(state, fact, now);
                peerUpdates.folded(fact);
                networkChanged |= fact instanceof Event.NetworkChanged;
            }
        }
    }

    private void sendToPeers() {
        try {
            peerUpdates.send(state);
        } catch (RuntimeException broken) {
            LOG.error("cannot send decisions to the peers", broken);
            publisher.logError(String.valueOf(broken));
        }
    }

    /** Reports a pending network change to the data path. After a failure, it is retried within a second. */
    private void reportNetworkChange(long now) {
        if (networkChanged) {
            try {
                installer.networkChanged();
                networkChanged = false;
            } catch (DataplaneException refused) {
                failed(String.valueOf(refused.getMessage()), now);
            }
        }
    }

    /** Reads the counters if they are due. Returns whether the state may have changed. */
    private boolean count(long now) {
        boolean isDue = countsAt <= now;
        try {
            if (isDue) {
                Optional<Event.Counted> counted = counts.due(state, plan, now);
                state = counted.map(event -> StateFold.fold(state, event, now)).orElse(state);
                counted.ifPresent(peerUpdates::folded);
            }
        } catch (DataplaneException unreadable) {
            publisher.logError(String.valueOf(unreadable.getMessage()));
        }
        return isDue;
    }

    private void turn(List<PendingCommand> commands, boolean factsChanged, long now) {
        Set<Integer> idle =
                plan.map(last -> retirementChecks.idleTargets(last, state, now)).orElse(Set.of());
        boolean due = (backoff.failures() > 0 && backoff.allows(now)) || installer.retryAt() <= now;
        boolean retires = retirementChecks.isDue(now)
                && plan.filter(last -> !last.retirements().since().isEmpty()).isPresent();
        if (isReady() && (factsChanged || due || retires || !commands.isEmpty() || !idle.isEmpty())) {
            Set<Integer> first = idle; // only for the first batch, which may give idle targets new flows
            for (List<PendingCommand> batch : Mailbox.batches(commands)) {
                reconcile(batch, first, now);
                first = Set.of();
            }
        }
    }

    private void reconcile(List<PendingCommand> commands, Set<Integer> idle, long now) {
        State before = state;
        List<PendingCommand> accepted = List.of();
        try {
            Installed installed = installed(idle, now);
            publisher.clearError();
            accepted = accept(commands, installed, now);
            Map<String, String> hookErrors = install(now);
            List<String> commandErrors = commandErrors(hookErrors);
            boolean isReportedByCaller =
                    !accepted.isEmpty() && !commandErrors.isEmpty(); // the caller reports the failure
            if (!isReportedByCaller) {
                hookErrors.values().forEach(message -> LOG.warn("{}", message));
            }
            if (!commandErrors.isEmpty() && mustRollBack(commands, before)) {
                throw new DataplaneException(String.join("; ", commandErrors), 0);
            }
            sendToPeers(); // before answering, so that the caller can store the resulting shared fact
            publish();
            answer(accepted, commandErrors);
        } catch (DataplaneException refused) {
            failed(String.valueOf(refused.getMessage()), now);
            if (mustRollBack(commands, before)) {
                rollBack(before, now);
            }
            publish();
            // This skips commands that accept() has refused, because a future completes only once.
            commands.forEach(command -> command.answer().completeExceptionally(refused));
        } catch (RuntimeException broken) {
            if (mustRollBack(commands, before)) {
                rollBack(before, now);
            }
            throw broken;
        }
    }

    private Installed installed(Set<Integer> idle, long now) {
        return new Installed(
                installer.installed(), idle, () -> retirementChecks.oldestFlows(now), retirementChecks.isDue(now));
    }

    /** Installs the plan, and returns the errors of hooks that newly failed, by interface. */
    private Map<String, String> install(long now) {
        Map<String, String> hookErrors =
                plan.isPresent() ? installer.install(plan.get().image(), now) : Map.of();
        backoff = Backoff.NONE;
        hookErrors.values().forEach(publisher::countError);
        return hookErrors;
    }

    /** Whether a failure must be rolled back. Before the first configuration there is nothing to restore. */
    private static boolean mustRollBack(List<PendingCommand> commands, State before) {
        return before.isComplete() && commands.stream().anyMatch(command -> command.event() instanceof Event.Replace);
    }

    /** Restores the previous state. Writes that fail here are retried later. */
    private void rollBack(State before, long now) {
        state = before;
        try {
            derive(before, installed(Set.of(), now), now);
            publisher.clearError();
            install(now).values().forEach(message -> LOG.warn("{}", message));
        } catch (RuntimeException refused) {
            failed(String.valueOf(refused.getMessage()), now);
        }
    }

    /** Applies all commands at once. If that fails, applies them one by one, so that only the faulty ones are refused. */
    private List<PendingCommand> accept(List<PendingCommand> commands, Installed installed, long now) {
        State next = state;
        List<PendingCommand> folded = new ArrayList<>();
        for (PendingCommand command : commands) {
            try {
                State changed = StateFold.fold(next, counts.withConnections(command.event(), next, plan), now);
                installer.requireServable(next.desired(), changed.desired());
                next = changed;
                folded.add(command);
            } catch (RuntimeException refused) {
                publisher.countRefusal();
                command.answer().completeExceptionally(refused);
            }
        }
        try {
            derive(next, installed, now);
            return folded;
        } catch (RuntimeException refused) {
            if (folded.isEmpty()) {
                publisher.logError(String.valueOf(refused.getMessage()));
                return folded;
            }
            if (folded.size() == 1) {
                folded.getFirst().answer().completeExceptionally(refused);
                return accept(List.of(), installed, now);
            }
            List<PendingCommand> accepted = new ArrayList<>();
            folded.forEach(command -> accepted.addAll(accept(List.of(command), installed, now)));
            return accepted;
        }
    }

    private void derive(State wanted, Installed installed, long now) {
        State next = wanted.at(now);
        if (next.isComplete()) {
            ImagePlan before =
                    plan.orElseGet(() -> ImagePlan.recovered(installed.image(), activeFlows.highestProxy(), now));
            ImagePlan planned = ImagePlanner.derive(next, before, installed, now);
            State settled = Failovers.settled(next, planned.statuses(), now);
            if (settled != next) {
                next = settled.at(now);
                planned = ImagePlanner.derive(next, before, installed, now);
            }
            plan = Optional.of(planned);
        }
        state = next;
    }

    /**
     * The hook errors that make a command fail. Errors on a reply interface that was only detected from the routing
     * table are ignored, because the replies are still translated on the interface where they leave the host.
     */
    private List<String> commandErrors(Map<String, String> hookErrors) {
        return hookErrors.entrySet().stream()
                .filter(error -> plan.filter(known -> Hooks.isOnlyFound(state, known.replies(), error.getKey()))
                        .isEmpty())
                .map(Map.Entry::getValue)
                .toList();
    }

    private void answer(List<PendingCommand> accepted, List<String> hookErrors) {
        for (PendingCommand command : accepted) {
            if (hookErrors.isEmpty()) {
                command.answer().complete(publisher.latest());
            } else {
                command.answer().completeExceptionally(new DataplaneException(String.join("; ", hookErrors), 0));
            }
        }
    }

    private void failed(String message, long now) {
        backoff = backoff.failed(now);
        publisher.logError(message);
    }

    private void publish() {
        publisher.publish(state, plan, installer);
    }
}
