package io.weir.node.host;

import io.weir.model.Outage;
import java.util.List;

/** One line of {@code weir doctor}: the result of a check, with advice unless the level is GOOD. */
public record Finding(Level level, String text) {

    /** Ordered from the most severe to the least severe. */
    public enum Level {
        /** A fault that stops traffic. */
        PROBLEM("✗"),
        /** Something that may stop traffic, or may admit unwanted traffic. */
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

    public static List<Finding> of(Level level, List<Outage> outages) {
        return outages.stream().map(outage -> new Finding(level, outage.text())).toList();
    }

    public static List<String> texts(List<Finding> findings) {
        return findings.stream().map(Finding::text).toList();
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
