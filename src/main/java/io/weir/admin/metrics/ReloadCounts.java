package io.weir.admin.metrics;

import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

public final class ReloadCounts {

    public enum Result {
        APPLIED,
        UNCHANGED,
        /** The new configuration was not valid. The old one stays in force. */
        REFUSED,
        /** The data path or a listener could not be changed. The old configuration was restored. */
        FAILED;

        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }

        public boolean isSuccess() {
            return this == APPLIED || this == UNCHANGED;
        }
    }

    private final Map<Result, Long> counts = new EnumMap<>(Result.class);
    private Optional<String> failure = Optional.empty();
    private double lastGoodAtEpochSec;

    public ReloadCounts(double startedAtEpochSec) {
        this.lastGoodAtEpochSec = startedAtEpochSec;
    }

    public synchronized void succeeded(Result result, double atEpochSec) {
        counts.merge(result, 1L, Long::sum);
        failure = Optional.empty();
        lastGoodAtEpochSec = atEpochSec;
    }

    /** @param reasons at least one error message */
    public synchronized void failed(Result result, List<String> reasons) {
        counts.merge(result, 1L, Long::sum);
        failure = Optional.of("the last reload failed, so the previous configuration stays in effect: "
                + reasons.getFirst().lines().findFirst().orElse("")
                + (reasons.size() > 1 ? " (and " + (reasons.size() - 1) + " more in the log)" : "")
                + (result == Result.REFUSED ? "; correct the file" : "; remove the cause") + ", then 'weir reload'");
    }

    /** Counts a failed configuration upload. Raises no alert, because the API caller gets the error. */
    public synchronized void failedForCaller(Result result) {
        counts.merge(result, 1L, Long::sum);
    }

    public synchronized Optional<String> failure() {
        return failure;
    }

    synchronized long count(Result result) {
        return counts.getOrDefault(result, 0L);
    }

    synchronized double lastGoodAtEpochSec() {
        return lastGoodAtEpochSec;
    }
}
