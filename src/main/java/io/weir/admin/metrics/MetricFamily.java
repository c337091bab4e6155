package io.weir.admin.metrics;

import io.prometheus.client.Collector.Type;
import io.weir.model.Plural;
import io.weir.stats.Distribution;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** A metric family: a name, a type, a help text, and samples that have the same label names. */
final class MetricFamily {

    /** One sample: its label values, and a number or a histogram. */
    sealed interface Sample {

        List<String> labelValues();

        record Value(List<String> labelValues, double value) implements Sample {}

        record Times(List<String> labelValues, Distribution distribution) implements Sample {}
    }

    private final String name;
    private final Type type;
    private final String help;
    private final List<String> labels;
    private final List<Sample> samples = new ArrayList<>();

    private MetricFamily(String name, Type type, String help, List<String> labels) {
        this.name = name;
        this.type = type;
        this.help = help;
        this.labels = labels;
    }

    static MetricFamily gauge(String name, String help, String... labels) {
        return new MetricFamily(name, Type.GAUGE, help, List.of(labels));
    }

    /** @param name ends in {@code _total} */
    static MetricFamily counter(String name, String help, String... labels) {
        return new MetricFamily(name, Type.COUNTER, help, List.of(labels));
    }

    /** A gauge whose published name ends in {@code _total}. Prometheus reserves this ending for counters, so it has no type. */
    static MetricFamily untyped(String name, String help, String... labels) {
        return new MetricFamily(name, Type.UNKNOWN, help, List.of(labels));
    }

    static MetricFamily histogram(String name, String help, String... labels) {
        return new MetricFamily(name, Type.HISTOGRAM, help, List.of(labels));
    }

    void add(double value, String... labelValues) {
        add(value, List.of(labelValues));
    }

    void add(double value, List<String> labelValues) {
        samples.add(new Sample.Value(checked(labelValues), value));
    }

    /** Adds 1 for true and 0 for false. */
    void add(boolean value, String... labelValues) {
        add(value ? 1 : 0, labelValues);
    }

    void add(Distribution distribution, String... labelValues) {
        samples.add(new Sample.Times(checked(List.of(labelValues)), distribution));
    }

    private List<String> checked(List<String> values) {
        if (values.size() != labels.size()) {
            throw new IllegalArgumentException(
                    name + " has " + Plural.of(labels.size(), "label") + ", not " + values.size());
        }
        return values;
    }

    /** Converts to seconds, the unit of all times in metrics. */
    static double seconds(Duration time) {
        return time.toNanos() / 1e9;
    }

    /** The name in Prometheus's text format, where the name of a counter ends in {@code _total}. */
    String name() {
        return name;
    }

    Type type() {
        return type;
    }

    String help() {
        return help;
    }

    List<String> labels() {
        return labels;
    }

    /** About what its samples take of the heap. */
    long bytes() {
        return samples.size() * (type == Type.HISTOGRAM ? 600L : 150L);
    }

    List<Sample> samples() {
        return samples;
    }
}
