package io.weir.admin.metrics;

import io.prometheus.client.Collector;
import io.weir.admin.metrics.MetricFamily.Sample;
import io.weir.stats.Distribution;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Exposes Weir's metrics to a Prometheus client registry, for programs that embed Weir. */
final class MetricsCollector extends Collector implements Collector.Describable {

    private final Supplier<List<MetricFamily>> families;

    /** @param families reads all families, including those without samples */
    MetricsCollector(Supplier<List<MetricFamily>> families) {
        this.families = families;
    }

    @Override
    public List<MetricFamilySamples> collect() {
        return converted().filter(family -> !family.samples.isEmpty()).toList();
    }

    /**
     * Lists all metric families, even those without samples. A registry asks for the names only once, so a scrape that
     * filters by name would otherwise miss families that get their samples later.
     */
    @Override
    public List<MetricFamilySamples> describe() {
        return converted().toList();
    }

    private Stream<MetricFamilySamples> converted() {
        return families.get().stream()
                .map(family -> new MetricFamilySamples(family.name(), family.type(), family.help(), samples(family)));
    }

    private static List<MetricFamilySamples.Sample> samples(MetricFamily family) {
        List<MetricFamilySamples.Sample> samples = new ArrayList<>();
        for (Sample sample : family.samples()) {
            switch (sample) {
                case Sample.Value(List<String> values, double value) ->
                    samples.add(new MetricFamilySamples.Sample(family.name(), family.labels(), values, value));
                case Sample.Times(List<String> values, Distribution times) -> add(family, values, times, samples);
            }
        }
        return samples;
    }

    private static void add(
            MetricFamily family, List<String> values, Distribution times, List<MetricFamilySamples.Sample> samples) {
        List<String> labels = with(family.labels(), "le");
        String bucket = family.name() + "_bucket";
        for (Distribution.Bucket below : times.buckets()) {
            String bound = doubleToGoString(MetricFamily.seconds(below.bound()));
            samples.add(new MetricFamilySamples.Sample(bucket, labels, with(values, bound), below.count()));
        }
        samples.add(new MetricFamilySamples.Sample(bucket, labels, with(values, "+Inf"), times.count()));
        samples.add(new MetricFamilySamples.Sample(family.name() + "_count", family.labels(), values, times.count()));
        samples.add(new MetricFamilySamples.Sample(
                family.name() + "_sum", family.labels(), values, MetricFamily.seconds(times.sum())));
    }

    private static List<String> with(List<String> words, String last) {
        return Stream.concat(words.stream(), Stream.of(last)).toList();
    }
}
