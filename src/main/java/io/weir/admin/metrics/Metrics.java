package io.weir.admin.metrics;

import io.prometheus.client.Collector;
import io.prometheus.client.Collector.MetricFamilySamples.Sample;
import io.prometheus.client.exporter.common.TextFormat;
import io.weir.api.ClusterStatus;
import io.weir.engine.Snapshot;
import io.weir.model.BgpStatus;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Distribution;
import io.weir.stats.Latencies;
import java.lang.ref.SoftReference;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** All metrics of a node. They are read again for each request. No metric contains a client's address. */
public final class Metrics {

    public enum Format {
        PROMETHEUS(TextFormat.CONTENT_TYPE_004),
        OPEN_METRICS(TextFormat.CONTENT_TYPE_OPENMETRICS_100);

        final String contentType;

        Format(String contentType) {
            this.contentType = contentType;
        }

        static Format of(@Nullable String accept) {
            return TextFormat.chooseContentType(accept).equals(OPEN_METRICS.contentType) ? OPEN_METRICS : PROMETHEUS;
        }
    }

    private final Supplier<Snapshot> snapshots;
    private final NodeMetrics node;
    private final HealthMetrics health;
    private final TrafficMetrics traffic;
    private final DataPathMetrics dataPath;
    private final Supplier<ClusterStatus> cluster;
    private volatile Supplier<BgpStatus> bgp = () -> BgpStatus.NONE;

    /**
     * Caches the targets between scrapes. The soft reference lets the JVM free the cache if a reload needs the memory.
     */
    private SoftReference<@Nullable MetricTargets> lastTargets = new SoftReference<>(null);

    public Metrics(
            Supplier<Snapshot> snapshots,
            DataPathCounts counts,
            CheckLatencies checks,
            Latencies latencies,
            Supplier<ClusterStatus> cluster,
            NodeMetrics node) {
        this.snapshots = snapshots;
        this.node = node;
        this.health = new HealthMetrics(checks);
        this.traffic = new TrafficMetrics(snapshots, counts, latencies);
        this.dataPath = new DataPathMetrics(counts);
        this.cluster = cluster;
    }

    public void addBgp(Supplier<BgpStatus> status) {
        bgp = status;
    }

    public String text(Format format) {
        return MetricsText.of(families(), format);
    }

    public Collector collector() {
        return new RegistryCollector();
    }

    /** Synchronized, because {@link MonotonicCounts} would mistake out-of-order readings for a counter reset. */
    synchronized List<MetricFamily> families() {
        Snapshot snapshot = snapshots.get();
        MetricTargets targets = lastTargets.get();
        if (targets == null || !targets.matches(snapshot)) {
            targets = MetricTargets.of(snapshot);
            lastTargets = new SoftReference<>(targets);
        }
        MetricFamily.Page page = new MetricFamily.Page();
        node.addState(page, snapshot);
        traffic.addTo(page, snapshot, targets);
        health.addTo(page, snapshot, targets.backends());
        dataPath.addTo(page, snapshot, targets.backends());
        ClusterMetrics.addTo(page, cluster.get());
        ClusterMetrics.addTo(page, bgp.get());
        node.addProblemsAndHeap(page);
        return page.families;
    }

    private final class RegistryCollector extends Collector implements Collector.Describable {

        @Override
        public List<MetricFamilySamples> collect() {
            return describe().stream()
                    .filter(family -> !family.samples.isEmpty())
                    .toList();
        }

        /** Lists all metrics, even those without samples, because the Prometheus registry reads the names only once. */
        @Override
        public List<MetricFamilySamples> describe() {
            return families().stream().map(RegistryCollector::convert).toList();
        }

        private static MetricFamilySamples convert(MetricFamily family) {
            List<Sample> samples = new ArrayList<>();
            for (MetricFamily.Sample sample : family.samples()) {
                switch (sample) {
                    case MetricFamily.Sample.Value(Labels labels, double value) ->
                        samples.add(new Sample(family.name(), family.labels(), labels.values(), value));
                    case MetricFamily.Sample.Histogram(Labels labels, Supplier<Distribution> times) ->
                        addHistogram(family, labels.values(), times.get(), samples);
                }
            }
            return new MetricFamilySamples(family.name(), family.type(), family.help(), samples);
        }

        private static void addHistogram(
                MetricFamily family, List<String> values, Distribution times, List<Sample> samples) {
            List<String> labels = append(family.labels(), "le");
            String bucketName = family.name() + "_bucket";
            for (Distribution.Bucket bucket : times.buckets()) {
                String bound = doubleToGoString(MetricFamily.seconds(bucket.bound()));
                samples.add(new Sample(bucketName, labels, append(values, bound), bucket.count()));
            }
            samples.add(new Sample(bucketName, labels, append(values, "+Inf"), times.count()));
            samples.add(new Sample(family.name() + "_count", family.labels(), values, times.count()));
            samples.add(new Sample(family.name() + "_sum", family.labels(), values, MetricFamily.seconds(times.sum())));
        }

        private static List<String> append(List<String> list, String last) {
            return Stream.concat(list.stream(), Stream.of(last)).toList();
        }
    }
}
