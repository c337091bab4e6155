package io.weir.admin.metrics;

import io.prometheus.client.Collector;
import io.prometheus.client.Collector.Type;
import io.weir.admin.metrics.MetricFamily.Sample;
import io.weir.admin.metrics.Metrics.Format;
import io.weir.stats.Distribution;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Writes metrics in the text formats of Prometheus and OpenMetrics. The library's own writer takes five times as long for the
 * histograms of a thousand targets, because it makes an object for each sample and writes single characters.
 */
final class MetricsText {

    /** A double represents every integer up to 2^53 exactly. */
    private static final double EXACT = 1L << 53;

    private static final String TOTAL = "_total";

    private static final int PART_CHARACTERS = 32 << 10;

    private final Format format;
    private final Consumer<byte[]> parts;
    private final StringBuilder text = new StringBuilder();
    private final StringBuilder written = new StringBuilder();
    private final Map<Duration, String> bounds = new HashMap<>();

    /**
     * Whether all label values so far were ASCII. If so, the text needs no UTF-8 encoding and is simply copied, which
     * is several times faster.
     */
    private boolean isPlain = true;

    private MetricsText(Format format, Consumer<byte[]> parts) {
        this.format = format;
        this.parts = parts;
    }

    static String of(List<MetricFamily> families, Format format) {
        ByteArrayOutputStream whole = new ByteArrayOutputStream();
        whole.writeBytes(write(families, format, whole::writeBytes));
        return whole.toString(StandardCharsets.UTF_8);
    }

    /**
     * Writes the metric families that have samples. The output can be hundreds of megabytes, so it is produced in
     * chunks of UTF-8.
     *
     * @param parts receives all chunks except the last
     * @return the last chunk
     */
    static byte[] write(List<MetricFamily> families, Format format, Consumer<byte[]> parts) {
        MetricsText page = new MetricsText(format, parts);
        families.stream().filter(family -> !family.samples().isEmpty()).forEach(page::add);
        page.text.append(format == Format.OPEN_METRICS ? "# EOF\n" : "");
        return page.takePart();
    }

    private byte[] takePart() {
        byte[] part = text.toString().getBytes(isPlain ? StandardCharsets.ISO_8859_1 : StandardCharsets.UTF_8);
        text.setLength(0);
        return part;
    }

    /** Writes one family. In OpenMetrics, a counter's family name lacks the {@code _total} suffix of its samples. */
    private void add(MetricFamily family) {
        String name = family.name();
        String published = family.type() == Type.COUNTER && format == Format.OPEN_METRICS
                ? name.substring(0, name.length() - TOTAL.length())
                : name;
        text.append("# HELP ")
                .append(published)
                .append(' ')
                .append(family.help())
                .append('\n');
        text.append("# TYPE ").append(published).append(' ');
        text.append(word(family.type())).append('\n');
        for (Sample sample : family.samples()) {
            StringBuilder labels = written(family.labels(), sample.labelValues());
            switch (sample) {
                case Sample.Value one -> add(name, labels, one.value());
                case Sample.Times times -> add(name, labels, times.distribution());
            }
            if (text.length() >= PART_CHARACTERS) {
                parts.accept(takePart());
            }
        }
    }

    private String word(Type type) {
        return type == Type.UNKNOWN && format == Format.PROMETHEUS
                ? "untyped"
                : type.name().toLowerCase(Locale.ROOT);
    }

    /** Formats the labels into a shared buffer, which is valid until the next call. */
    private StringBuilder written(List<String> labels, List<String> values) {
        written.setLength(0);
        for (int i = 0; i < values.size(); i++) {
            written.append(i == 0 ? "" : ",").append(labels.get(i)).append("=\"");
            written.append(escaped(values.get(i))).append('"');
        }
        return written;
    }

    private String escaped(String value) {
        for (int i = 0; i < value.length(); i++) {
            char character = value.charAt(i);
            if (character == '"' || character == '\\' || character == '\n' || character > 127) {
                isPlain = false;
                return value.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
            }
        }
        return value;
    }

    /** @param labels the formatted labels, as they appear between the braces of a Prometheus sample */
    private void add(String name, StringBuilder labels, Distribution distribution) {
        String bucket = name + "_bucket{" + labels + (labels.isEmpty() ? "le=\"" : ",le=\"");
        for (Distribution.Bucket below : distribution.buckets()) {
            String bound = bounds.computeIfAbsent(
                    below.bound(), time -> Collector.doubleToGoString(MetricFamily.seconds(time)));
            text.append(bucket)
                    .append(bound)
                    .append("\"} ")
                    .append(below.count())
                    .append('\n');
        }
        text.append(bucket).append("+Inf\"} ").append(distribution.count()).append('\n');
        add(name + "_count", labels, distribution.count());
        add(name + "_sum", labels, MetricFamily.seconds(distribution.sum()));
    }

    private void add(String name, StringBuilder labels, double value) {
        text.append(name);
        if (!labels.isEmpty()) {
            text.append('{').append(labels).append('}');
        }
        text.append(' ');
        if (value == Math.rint(value) && Math.abs(value) <= EXACT) {
            text.append((long) value);
        } else {
            text.append(Collector.doubleToGoString(value));
        }
        text.append('\n');
    }
}
