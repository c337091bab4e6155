package io.weir.admin.metrics;

import io.weir.admin.HttpListener;
import io.weir.admin.metrics.Metrics.Format;
import io.weir.model.Heap;
import io.weir.model.HeapShare;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpMethod;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.http.HttpVersion;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles the HTTP requests of the metrics server. */
final class MetricsHandler extends Handler.Abstract {

    private static final Logger LOG = LoggerFactory.getLogger(MetricsHandler.class);

    /** The default scrape timeout of Prometheus. */
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    private final String path;
    private final Metrics metrics;
    private final HeapShare budget = new HeapShare(Heap.LIMIT / 16);

    /** @param lease reserves heap memory for the metrics until they have been sent */
    private record Scrape(List<MetricFamily> families, HeapShare.Lease lease) {}

    MetricsHandler(String path, Metrics metrics) {
        this.path = path;
        this.metrics = metrics;
    }

    @Override
    public boolean handle(Request request, Response response, Callback callback) {

        if (!request.getHttpURI().getCanonicalPath().equals(path)) {
            write(response, HttpStatus.NOT_FOUND_404, "the metrics are at " + path, callback);
        } else if (!HttpMethod.HEAD.is(request.getMethod()) && !HttpMethod.GET.is(request.getMethod())) {
            response.getHeaders().put(HttpHeader.ALLOW, "GET, HEAD");
            write(response, HttpStatus.METHOD_NOT_ALLOWED_405, "only GET and HEAD are allowed", callback);
        } else {
            Format format = Format.of(request.getHeaders().get(HttpHeader.ACCEPT));
            try {
                Scrape scrape = read(System.nanoTime() + TIMEOUT.toNanos());
                try (HeapShare.Lease _ = scrape.lease()) {
                    send(scrape.families(), format, response, callback);
                }
            } catch (RuntimeException failed) {
                LOG.warn("the metrics cannot be read: {}", failed.toString());
                write(response, HttpStatus.SERVICE_UNAVAILABLE_503, String.valueOf(failed.getMessage()), callback);
            }
        }
        return true;
    }

    /**
     * Reads the metrics, and reserves heap for them. Their size is known only afterwards, so the heap budget can be
     * exceeded briefly. To limit that excess, only one scrape reads at a time.
     */
    private synchronized Scrape read(long deadlineNanos) {
        if (deadlineNanos - System.nanoTime() > 0) {
            List<MetricFamily> families = metrics.families();
            long bytes = families.stream()
                    .mapToLong(MetricFamily::estimatedHeapBytes)
                    .sum();
            Optional<HeapShare.Lease> lease = budget.take(bytes, Duration.ofNanos(deadlineNanos - System.nanoTime()));
            if (lease.isPresent()) {
                return new Scrape(families, lease.get());
            }
        }
        throw new IllegalStateException(
                "other scrapes have used up the memory for metrics for " + TIMEOUT.toSeconds() + " s; " + Heap.ADVICE);
    }

    private static void send(List<MetricFamily> families, Format format, Response response, Callback callback) {
        try {
            byte[] last = MetricsText.write(families, format, chunk -> sendChunk(chunk, format, response));
            if (response.isCommitted()) {
                response.write(true, ByteBuffer.wrap(last), callback);
            } else {
                HttpListener.sendAndClose(response, HttpStatus.OK_200, format.contentType, last, callback);
            }
        } catch (UncheckedIOException disconnected) {
            callback.failed(disconnected.getCause());
        }
    }

    private static void sendChunk(ByteBuffer chunk, Format format, Response response) {
        if (!response.isCommitted()) {
            response.getHeaders().put(HttpHeader.CONTENT_TYPE, format.contentType);
            response.getHeaders().put(HttpHeader.CONNECTION, "close");
            if (response.getRequest().getConnectionMetaData().getHttpVersion() == HttpVersion.HTTP_1_1) {
                // Use chunked encoding. Its final chunk marks the end, so Prometheus can detect a truncated body.
                response.getHeaders().put(HttpHeader.TRANSFER_ENCODING, "chunked");
            }
        }
        try {
            Content.Sink.write(response, false, chunk);
        } catch (IOException disconnected) {
            throw new UncheckedIOException(disconnected);
        }
    }

    static boolean refuseMalformed(Request request, Response response, Callback callback) {
        write(response, response.getStatus(), "malformed HTTP request", callback);
        return true;
    }

    private static void write(Response response, int status, String line, Callback callback) {
        byte[] body = (line + "\n").getBytes(StandardCharsets.UTF_8);
        HttpListener.sendAndClose(response, status, "text/plain; charset=utf-8", body, callback);
    }
}
