package io.weir.engine.plan;

import io.weir.model.Settings;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;

/** How long freed numbers wait before they are reused. */
public final class ReuseDelay {

    /** The delay for groups and slices, far longer than the microseconds for which a packet can still use them. */
    static final long IN_FLIGHT_MS = 2_000;

    private static final Duration TARGET = Duration.ofSeconds(60);

    private ReuseDelay() {}

    /**
     * The delay for a target's index: at least twice the SYN timeout, because half-open flows do not count as active.
     */
    static long targetMs(Settings settings) {
        Duration syn = settings.timeouts().syn();
        Duration halfOpen = syn.plus(syn); // multipliedBy would load BigDecimal, which costs 20 ms at startup
        return (halfOpen.compareTo(TARGET) > 0 ? halfOpen : TARGET).toMillis();
    }

    static boolean isOver(long since, long delayMs, long now) {
        return since != Ids.IN_USE && now - since >= delayMs;
    }

    /** The target indices whose delay is over. Each can be freed once it has no flows left. */
    public static Set<Integer> waiting(Ids ids, Settings settings, long now) {
        long delayMs = targetMs(settings);
        Set<Integer> indices = new HashSet<>();
        for (Ids.TargetId target : ids.targets().ids().values()) {
            if (isOver(target.idleSince(), delayMs, now)) {
                indices.add(target.index());
            }
        }
        for (Ids.ListenerPort port : ids.listenerPorts().values()) {
            if (isOver(port.idleSince(), delayMs, now)) {
                indices.addAll(port.targets());
            }
        }
        return indices;
    }
}
