package io.weir.cli.render;

import java.util.Locale;

/** Formats numbers for people: three digits and a decimal unit, as in {@code 12.3 k}. */
final class CountFormat {

    private static final String UNITS = " kMGTPE";

    private CountFormat() {}

    static String text(double number) {
        double scaled = number;
        int unit = 0;
        while (scaled >= 999.5 && unit < UNITS.length() - 1) {
            scaled /= 1000;
            unit++;
        }
        boolean isWhole = scaled >= 99.95 || (unit == 0 && scaled == Math.rint(scaled));
        return String.format(Locale.ROOT, isWhole ? "%.0f" : "%.1f", scaled)
                + (unit == 0 ? "" : " " + UNITS.charAt(unit));
    }
}
