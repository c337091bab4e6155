package io.weir.engine.plan;

import io.weir.model.Settings;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;

/** How long freed numbers wait before they are reused. */
public final class ReuseDelay {

    /** Longer than any packet takes between looking up a group and reading its slice: programs run for microseconds. */
    static final long IN_FLIGHT_MS = 2_000;

    private static final Duration TARGET = Duration.ofSeconds(60);

    private ReuseDelay() {}

    /** Twice the time in which each half-open flow is confirmed or times out, because half-open flows do not count as active. */
    static long targetMs(Settings settings) {
        Duration syn = settings.timeouts().syn();
        Duration halfOpen = syn.plus(syn); // multipliedBy would prepare BigDecimal: 20 ms of a start
        return (halfOpen.compareTo(TARGET) > 0 ? halfOpen : TARGET).toMillis();
    }

    static boolean isOver(long since, long lasting, long now) {
        return since != Ids.IN_USE && now - since >= lasting;
    }

    /** Indices whose flows must be counted, because a number is free once none is left. */
    public static Set<Integer> waiting(Ids ids, Settings settings, long now) {
        long lasting = targetMs(settings);
        Set<Integer> indices = new HashSet<>();
        for (Ids.TargetId target : ids.targets().ids().values()) {
            if (isOver(target.idleSince(), lasting, now)) {
                indices.add(target.index());
            }
        }
        for (Ids.ListenerPort port : ids.listenerPorts().values()) {
            if (isOver(port.idleSince(), lasting, now)) {
                indices.addAll(port.targets());
            }
        }
        return indices;
    }
}
