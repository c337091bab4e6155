package io.weir.lab;

/** Prints a test's conclusion with its measured values. */
final class Measurements {

    private Measurements() {}

    static void report(String format, Object... arguments) {
        System.out.println("lab: " + String.format(java.util.Locale.ROOT, format, arguments));
    }
}
