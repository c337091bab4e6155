package io.weir.cli.render;

import io.weir.admin.views.ViewJson;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

public final class TextFormat {

    private static final String SI_PREFIXES = " kMGTPE";

    private TextFormat() {}

    /** Formats a number with up to three digits and an SI prefix, as in {@code 12.3 k}. */
    static String count(double number) {
        double scaled = number;
        int unit = 0;
        while (scaled >= 999.5 && unit < SI_PREFIXES.length() - 1) {
            scaled /= 1000;
            unit++;
        }
        boolean isWhole = scaled >= 99.95 || (unit == 0 && scaled == Math.rint(scaled));
        return (isWhole ? Long.toString(Math.round(scaled)) : String.format(Locale.ROOT, "%.1f", scaled))
                + (unit == 0 ? "" : " " + SI_PREFIXES.charAt(unit));
    }

    /** Formats a duration with its two largest units, as in {@code 5 min 3 s}. */
    public static String duration(long millis) {
        long seconds = millis / 1000;
        if (seconds < 60) {
            return seconds + " s";
        }
        if (seconds < 3600) {
            return seconds / 60 + " min" + remainder(seconds % 60, "s");
        }
        if (seconds < 86_400) {
            return seconds / 3600 + " h" + remainder(seconds % 3600 / 60, "min");
        }
        return seconds / 86_400 + " d" + remainder(seconds % 86_400 / 3600, "h");
    }

    private static String remainder(long number, String unit) {
        return number == 0 ? "" : " " + number + " " + unit;
    }

    public static String duration(Optional<Long> millis) {
        return millis.map(TextFormat::duration).orElse("-");
    }

    /**
     * Returns an enum constant's name as the admin API spells it. Returns "?" for null, which stands for a constant
     * that this Weir version does not know.
     */
    public static String label(@Nullable Enum<?> constant) {
        return constant == null ? "?" : ViewJson.kebab(constant);
    }
}
