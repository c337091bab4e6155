package io.weir.node.host;

import java.util.List;

/**
 * What {@code weir doctor} has found.
 *
 * @param text one line; of a problem also what to do
 */
public record Finding(Level level, String text) {

    /** The most important first. */
    public enum Level {
        /** Stops traffic. */
        PROBLEM("✗"),
        /** May stop traffic, or let in what should not. */
        WARNING("!"),
        GOOD("✓");

        private final String mark;

        Level(String mark) {
            this.mark = mark;
        }

        public String mark() {
            return mark;
        }
    }

    public static Finding problem(String text) {
        return new Finding(Level.PROBLEM, text);
    }

    public static List<Finding> problems(List<String> texts) {
        return texts.stream().map(Finding::problem).toList();
    }

    public static List<Finding> warnings(List<String> texts) {
        return texts.stream().map(Finding::warning).toList();
    }

    public static Finding warning(String text) {
        return new Finding(Level.WARNING, text);
    }

    public static Finding good(String text) {
        return new Finding(Level.GOOD, text);
    }
}
