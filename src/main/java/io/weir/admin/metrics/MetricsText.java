package io.weir.admin.metrics;

import io.prometheus.client.Collector;
import io.prometheus.client.Collector.Type;
import io.weir.admin.metrics.MetricFamily.Sample;
import io.weir.admin.metrics.Metrics.Format;
import io.weir.stats.Distribution;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Writes metrics in the Prometheus and OpenMetrics text formats. For the histograms of 1,000 targets, this is five
 * times faster than the Prometheus client library, which allocates per sample and writes single characters.
 */
final class MetricsText {

    /** A double represents every integer up to 2^53 exactly. */
    private static final double MAX_EXACT_INTEGER = 1L << 53;

    private static final String TOTAL = "_total";

    private static final byte[] INFINITY = bound(Double.POSITIVE_INFINITY);
    private static final int CHUNK_BYTES = 128 << 10;

    private final Format format;
    private final Consumer<ByteBuffer> chunks;
    private final Map<Duration, byte[]> bounds = new HashMap<>();

    /**
     * The output buffer. Weir runs without the JVM's C2 compiler, and an array is then several times faster than a
     * StringBuilder.
     */
    private byte[] text = new byte[CHUNK_BYTES + CHUNK_BYTES / 8];

    private int length;

    private MetricsText(Format format, Consumer<ByteBuffer> chunks) {
        this.format = format;
        this.chunks = chunks;
    }

    static String of(List<MetricFamily> families, Format format) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(write(families, format, chunk -> out.write(chunk.array(), 0, chunk.limit())));
        return out.toString(StandardCharsets.UTF_8);
    }

    /**
     * Formats the metrics in chunks, because the output can be hundreds of megabytes.
     *
     * @param chunks receives all chunks except the last. It must not keep the buffer, which is reused
     * @return the last chunk
     */
    static byte[] write(List<MetricFamily> families, Format format, Consumer<ByteBuffer> chunks) {
        MetricsText page = new MetricsText(format, chunks);
        families.stream().filter(family -> !family.samples().isEmpty()).forEach(page::add);
        page.put(bytes(format == Format.OPEN_METRICS ? "# EOF\n" : ""));
        return Arrays.copyOf(page.text, page.length);
    }

    /** OpenMetrics omits a counter's {@code _total} suffix in the HELP and TYPE lines. */
    private void add(MetricFamily family) {
        String name = family.name();
        String published = family.type() == Type.COUNTER && format == Format.OPEN_METRICS
                ? name.substring(0, name.length() - TOTAL.length())
                : name;
        put(bytes("# HELP " + published + " " + family.help() + "\n# TYPE " + published + " " + typeName(family.type())
                + "\n"));
        byte[] plain = bytes(name);
        byte[] bucket = bytes(name + "_bucket");
        byte[] count = bytes(name + "_count");
        byte[] sum = bytes(name + "_sum");
        for (Sample sample : family.samples()) {
            if (sample instanceof Sample.Histogram(Labels labels, Supplier<Distribution> supplier)) {
                Distribution times = supplier.get();
                addBuckets(bucket, labels, times);
                add(count, labels, times.count());
                add(sum, labels, MetricFamily.seconds(times.sum()));
            } else if (sample instanceof Sample.Value scalar) {
                add(plain, scalar.labels(), scalar.value());
            }
            if (length >= CHUNK_BYTES) {
                chunks.accept(ByteBuffer.wrap(text, 0, length));
                length = 0;
            }
        }
    }

    private String typeName(Type type) {
        return type == Type.UNKNOWN && format == Format.PROMETHEUS
                ? "untyped"
                : type.name().toLowerCase(Locale.ROOT);
    }

    private void addBuckets(byte[] name, Labels labels, Distribution times) {
        int start = length;
        put(name);
        put(labels.text);
        put(labels.text.length == 0 ? '{' : ',');
        byte[] prefix = Arrays.copyOfRange(text, start, length);
        for (Distribution.Bucket bucket : times.buckets()) {
            put(bounds.computeIfAbsent(bucket.bound(), time -> bound(MetricFamily.seconds(time))));
            endLine(bucket.count());
            put(prefix);
        }
        put(INFINITY);
        endLine(times.count());
    }

    private static byte[] bound(double seconds) {
        return bytes("le=\"" + Collector.doubleToGoString(seconds) + "\"}");
    }

    private void add(byte[] name, Labels labels, double value) {
        put(name);
        put(labels.text);
        if (labels.text.length > 0) {
            put('}');
        }
        endLine(value);
    }

    private void endLine(double value) {
        put(' ');
        long integer = (long) value;
        if (integer != value || Math.abs(value) > MAX_EXACT_INTEGER) {
            put(bytes(Collector.doubleToGoString(value)));
        } else if (integer >= 0 && integer <= 9) {
            put((char) ('0' + integer));
        } else {
            put(bytes(Long.toString(integer)));
        }
        put('\n');
    }

    private void put(char ascii) {
        text[length++] = (byte) ascii;
    }

    /** Appends the bytes, and keeps 8 bytes free so that {@link #put(char)} needs no size check. */
    private void put(byte[] bytes) {
        if (length + bytes.length + Long.BYTES > text.length) {
            text = Arrays.copyOf(text, 2 * (text.length + bytes.length));
        }
        System.arraycopy(bytes, 0, text, length, bytes.length);
        length += bytes.length;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
