package io.weir.engine.loop;

import io.weir.engine.Conditions;
import io.weir.engine.facts.Decisions;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.State;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Collects the changes of target state that one engine iteration makes, and then sends them to the peers. */
final class PeerUpdates {

    private final Outbox outbox;
    private final List<Decision> checked = new ArrayList<>();
    private final Set<ProxyTarget> failedChecks = new HashSet<>();
    private Map<ProxyTarget, Long> remaining = Map.of();
    private Conditions before = Conditions.NONE;

    PeerUpdates(Outbox outbox) {
        this.outbox = outbox;
    }

    /** Starts collecting changes. {@link #send} will report how the targets' state differs from {@code conditions}. */
    void begin(Conditions conditions) {
        checked.clear();
        failedChecks.clear();
        remaining = Map.of();
        before = conditions;
    }

    void folded(Event event) {
        switch (event) {
            case Event.HealthChanged changed -> checked.addAll(Decisions.of(changed));
            case Event.ChecksFailed failed ->
                failedChecks.addAll(failed.targets().keySet());
            case Event.Counted counted -> remaining = counted.remaining();
            default -> {}
        }
    }

    /**
     * Sends the collected changes to the peers, and starts collecting again. If failed health checks have opened a
     * circuit breaker, only the check result is sent, because peers can verify that result themselves.
     */
    void send(State after) {
        List<Decision> decisions = new ArrayList<>(checked);
        decisions.addAll(Decisions.between(before, after));
        decisions.removeIf(decision ->
                decision instanceof Decision.Opened opened && !opened.held() && failedChecks.contains(opened.target()));
        Map<ProxyTarget, Optional<Boolean>> forced = Decisions.forced(before, after);
        Map<ProxyTarget, Long> counted = remaining;
        begin(after.conditions());
        if (!decisions.isEmpty()) {
            outbox.decided(decisions);
        }
        if (!forced.isEmpty()) {
            outbox.forced(forced);
        }
        if (!counted.isEmpty()) {
            outbox.counted(counted);
        }
    }
}
