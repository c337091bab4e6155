package io.weir.admin.metrics;

import io.prometheus.client.Collector.Type;
import io.weir.stats.Distribution;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** The samples of one Prometheus metric. */
record MetricFamily(String name, Type type, String help, List<String> labels, List<MetricFamily.Sample> samples) {

    sealed interface Sample {

        record Value(Labels labels, double value) implements Sample {}

        /**
         * A histogram sample. Its buckets are fetched on demand, because copying them for all targets takes megabytes.
         */
        record Histogram(Labels labels, Supplier<Distribution> distribution) implements Sample {}
    }

    static final class Page {
        final List<MetricFamily> families = new ArrayList<>();

        MetricFamily gauge(String name, String help, String... labels) {
            return add(name, Type.GAUGE, help, labels);
        }

        /** @param name the family's name, which must end in {@code _total} */
        MetricFamily counter(String name, String help, String... labels) {
            return add(name, Type.COUNTER, help, labels);
        }

        MetricFamily histogram(String name, String help, String... labels) {
            return add(name, Type.HISTOGRAM, help, labels);
        }

        MetricFamily backendGauge(String name, String help) {
            return gauge(name, help, MetricTargets.BACKEND);
        }

        MetricFamily add(String name, Type type, String help, String... labels) {
            families.add(new MetricFamily(name, type, help, List.of(labels), new ArrayList<>()));
            return families.getLast();
        }
    }

    void add(double value, String... labelValues) {
        add(value, new Labels(labels, labelValues));
    }

    void add(double value, Labels encoded) {
        samples.add(new Sample.Value(encoded, value));
    }

    void add(boolean value, String... labelValues) {
        add(value ? 1 : 0, labelValues);
    }

    void add(Supplier<Distribution> distribution, Labels encoded) {
        samples.add(new Sample.Histogram(encoded, distribution));
    }

    static double seconds(Duration time) {
        return time.toNanos() / 1e9;
    }

    long estimatedHeapBytes() {
        return samples.size() * (type == Type.HISTOGRAM ? 600L : 150L);
    }
}
