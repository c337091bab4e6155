package io.weir.model;

import java.util.Arrays;

/** Encodes a Unicode DNS label as Punycode (RFC 3492). */
final class Punycode {

    private static final String DIGITS = "abcdefghijklmnopqrstuvwxyz0123456789";

    // The parameters from RFC 3492, section 5.
    private static final int BASE = 36;
    private static final int T_MIN = 1;
    private static final int T_MAX = 26;
    private static final int SKEW = 38;
    private static final int DAMP = 700;
    private static final int INITIAL_BIAS = 72;
    private static final int INITIAL_N = 128;

    private Punycode() {}

    /** Returns the encoded label without the prefix {@code xn--}. Takes quadratic time. */
    static String encode(String label) {
        int[] points = label.codePoints().toArray();
        StringBuilder encoded = new StringBuilder();
        Arrays.stream(points).filter(point -> point < INITIAL_N).forEach(encoded::appendCodePoint);
        int basic = encoded.length();
        if (basic > 0) {
            encoded.append('-');
        }
        int[] nonAscii = Arrays.stream(points)
                .filter(point -> point >= INITIAL_N)
                .distinct()
                .sorted()
                .toArray();
        int handled = basic;
        int codePoint = INITIAL_N;
        int bias = INITIAL_BIAS;
        long delta = 0;
        for (int next : nonAscii) {
            delta += (long) (next - codePoint) * (handled + 1);
            for (int point : points) {
                if (point < next) {
                    delta++;
                } else if (point == next) {
                    appendNumber(encoded, delta, bias);
                    handled++;
                    bias = adaptBias(delta / (handled == basic + 1 ? DAMP : 2), handled);
                    delta = 0;
                }
            }
            delta++;
            codePoint = next + 1;
        }
        return encoded.toString();
    }

    /** Appends a number in Punycode's variable-length encoding (RFC 3492, section 3.3). */
    private static void appendNumber(StringBuilder encoded, long number, int bias) {
        long rest = number;
        for (long place = BASE; ; place += BASE) {
            int threshold = Math.clamp(place - bias, T_MIN, T_MAX);
            if (rest < threshold) {
                encoded.append(DIGITS.charAt((int) rest));
                return;
            }
            encoded.append(DIGITS.charAt(threshold + (int) ((rest - threshold) % (BASE - threshold))));
            rest = (rest - threshold) / (BASE - threshold);
        }
    }

    /** The bias adaptation function of RFC 3492, section 3.4. */
    private static int adaptBias(long damped, int handled) {
        long delta = damped + damped / handled;
        int bias = 0;
        while (delta > (BASE - T_MIN) * T_MAX / 2) {
            delta /= BASE - T_MIN;
            bias += BASE;
        }
        return bias + (int) ((BASE - T_MIN + 1) * delta / (delta + SKEW));
    }
}
