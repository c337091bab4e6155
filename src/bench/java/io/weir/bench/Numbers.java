package io.weir.bench;

import java.util.Locale;

/** Formats numbers with three significant digits. */
final class Numbers {

    private Numbers() {}

    static String format(double value) {
        double magnitude = Math.abs(value);
        if (magnitude >= 100) {
            return String.format(Locale.ROOT, "%,.0f", value);
        }
        return String.format(Locale.ROOT, magnitude >= 10 ? "%.1f" : "%.2f", value);
    }
}
