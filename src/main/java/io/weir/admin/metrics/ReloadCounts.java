package io.weir.admin.metrics;

import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/** Counts the configuration reloads since the node was started. Each {@link Result} has its own counter. */
public final class ReloadCounts {

    public enum Result {
        /** The new configuration is in force. */
        APPLIED,
        /** The new configuration was the same as the old one. */
        UNCHANGED,
        /** The new configuration was not valid. The old one stays in force. */
        REFUSED,
        /** The data path or a listener could not be changed. The old configuration was restored. */
        FAILED;

        /** The result's name, as used in metrics and in the file that records the last reload. */
        public String word() {
            return name().toLowerCase(Locale.ROOT);
        }

        public boolean isGood() {
            return this == APPLIED || this == UNCHANGED;
        }
    }

    private final Map<Result, Long> counts = new EnumMap<>(Result.class);
    private Optional<String> failure = Optional.empty();
    private double lastGoodAt;

    /** The start time is in seconds of Unix time. */
    public ReloadCounts(double startedAt) {
        this.lastGoodAt = startedAt;
    }

    /** Counts a successful reload. {@code at} is when it ended, in seconds of Unix time. */
    public synchronized void succeeded(Result result, double at) {
        counts.merge(result, 1L, Long::sum);
        failure = Optional.empty();
        lastGoodAt = at;
    }

    /** Counts a failed reload. {@code reasons} has at least one error message; the status shows only the first. */
    public synchronized void failed(Result result, List<String> reasons) {
        counts.merge(result, 1L, Long::sum);
        failure = Optional.of("the last reload failed, so the previous configuration stays in force: "
                + reasons.getFirst().lines().findFirst().orElse("")
                + (reasons.size() > 1 ? " (and " + (reasons.size() - 1) + " more in the log)" : "")
                + (result == Result.REFUSED ? "; correct the file" : "; remove the cause") + ", then 'weir reload'");
    }

    /** Counts a failed reload from the admin API. The node's file is not at fault, so this raises no alert. */
    public synchronized void failedForCaller(Result result) {
        counts.merge(result, 1L, Long::sum);
    }

    /** Why the last reload failed, in one line; empty if it did not. */
    public synchronized Optional<String> failure() {
        return failure;
    }

    synchronized long count(Result result) {
        return counts.getOrDefault(result, 0L);
    }

    synchronized double lastGoodAt() {
        return lastGoodAt;
    }
}
