package io.weir.bench;

import java.util.Locale;

/**
 * A goal for a measured value.
 *
 * @param what the value's name, such as "weir / prototype"
 * @param value the measured value
 * @param atMost whether the limit is a maximum rather than a minimum
 */
record Goal(String what, double value, boolean atMost, double limit) {

    static Goal atMost(String what, double value, double limit) {
        return new Goal(what, value, true, limit);
    }

    static Goal atLeast(String what, double value, double limit) {
        return new Goal(what, value, false, limit);
    }

    boolean reached() {
        return atMost ? value <= limit : value >= limit;
    }

    String text() {
        return String.format(
                Locale.ROOT,
                "%s %s, %s %s: %s",
                what,
                Numbers.text(value),
                atMost ? "at most" : "at least",
                Numbers.text(limit),
                reached() ? "reached" : "NOT REACHED");
    }
}
