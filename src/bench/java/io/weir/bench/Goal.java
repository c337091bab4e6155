package io.weir.bench;

import java.util.Locale;

/**
 * A goal for a measured value.
 *
 * @param label the value's name, such as "weir / prototype"
 * @param value the measured value
 * @param atMost whether the limit is a maximum rather than a minimum
 */
record Goal(String label, double value, boolean atMost, double limit) {

    static Goal atMost(String label, double value, double limit) {
        return new Goal(label, value, true, limit);
    }

    static Goal atLeast(String label, double value, double limit) {
        return new Goal(label, value, false, limit);
    }

    boolean isMet() {
        return atMost ? value <= limit : value >= limit;
    }

    String text() {
        return String.format(
                Locale.ROOT,
                "%s %s, %s %s: %s",
                label,
                Numbers.format(value),
                atMost ? "at most" : "at least",
                Numbers.format(limit),
                isMet() ? "reached" : "NOT REACHED");
    }
}
