package io.weir.engine.loop;

import io.weir.engine.Conditions;
import io.weir.engine.RefusedException;
import io.weir.engine.facts.CheckResults;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.Command;
import io.weir.engine.facts.Event.Fact;
import io.weir.engine.facts.State;
import io.weir.engine.facts.StateFold;
import io.weir.model.Desired;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A lightweight engine for simulations. It makes the same decisions about targets as the real engine, but does not
 * compute or write BPF map contents, so it is a thousand times faster.
 */
public final class LightweightEngine {

    private final Mailbox mailbox = new Mailbox();
    private final PeerUpdates peerUpdates;
    private State state = State.INITIAL;

    public LightweightEngine(Outbox outbox) {
        this.peerUpdates = new PeerUpdates(outbox);
    }

    public void report(Fact fact) {
        mailbox.put(fact);
    }

    /**
     * Runs one iteration of the event loop, processing its inputs in the same order as the real engine.
     *
     * @param connections the connection count of each target, or empty if this iteration does not count connections
     */
    public void runOnce(List<Command> commands, Optional<Map<ProxyTarget, Long>> connections, long nowMs) {
        List<Fact> facts = new ArrayList<>(mailbox.takeFacts());
        for (Fact fact : facts) {
            if (fact instanceof ClusterUpdate update) {
                state = StateFold.fold(state, update, connections.orElse(Map.of()), nowMs);
            }
        }
        peerUpdates.reset(state.conditions());
        facts.removeIf(ClusterUpdate.class::isInstance);
        facts.forEach(fact -> applyEvent(fact, nowMs));
        connections.ifPresent(
                counts -> applyEvent(new Event.CountersRead(Map.of(), Map.of(), drainCounts(counts)), nowMs));
        for (Command command : commands) {
            try {
                applyEvent(command, nowMs);
            } catch (RefusedException _) {
                continue; // the state changed after the command was queued, so the command no longer applies
            }
        }
        state = state.at(nowMs);
        peerUpdates.send(state);
    }

    private void applyEvent(Event event, long nowMs) {
        state = StateFold.fold(state, event, nowMs);
        peerUpdates.onEvent(event);
    }

    private Map<ProxyTarget, Long> drainCounts(Map<ProxyTarget, Long> connections) {
        Map<ProxyTarget, Long> drained = new HashMap<>();
        state.conditions().drains().keySet().stream()
                .filter(state.conditions()::isDrained)
                .forEach(target -> drained.put(target, connections.getOrDefault(target, 0L)));
        return drained;
    }

    public void restore(Event.Restored restored) {
        state = StateFold.fold(state, restored, 0);
    }

    public CheckResults checks() {
        return state.checks();
    }

    public void apply(Desired desired) {
        state = StateFold.fold(state, new Event.Apply(desired), 0);
    }

    /** Whether the target gets new connections. */
    public boolean isInService(ProxyTarget target) {
        return Optional.ofNullable(state.adjustments().get(target))
                .map(adjustment -> adjustment.exclusions().isEmpty())
                .orElse(true);
    }

    public Conditions conditions() {
        return state.conditions();
    }

    public Circuit circuit(ProxyTarget target) {
        return conditions().circuits().getOrDefault(target, Circuit.CLOSED);
    }

    public boolean hasCompletedDrain(ProxyTarget target) {
        return conditions().drains().get(target) instanceof Drain.Completed;
    }
}
