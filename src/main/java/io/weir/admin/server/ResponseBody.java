package io.weir.admin.server;

import io.javalin.http.Context;
import io.weir.admin.views.ApiJson;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Objects;
import java.util.zip.GZIPOutputStream;
import org.eclipse.jetty.ee10.servlet.ServletContextRequest;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends a response as JSON. A large body is streamed to save heap, and compressed to save bandwidth. */
final class ResponseBody extends OutputStream {

    private static final Logger LOG = LoggerFactory.getLogger(ResponseBody.class);

    private static final int LARGE_BODY_BYTES = 8 << 10;

    /** The time limit for a whole response. Otherwise a very slow client could keep heap reserved indefinitely. */
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Context context;
    private final ByteArrayOutputStream buffer = new ByteArrayOutputStream();
    private final long startNanos = System.nanoTime();
    private @Nullable OutputStream socket;

    private ResponseBody(Context context) {
        this.context = context;
    }

    static void send(Context context, Object view) {
        ResponseBody body = new ResponseBody(context.contentType("application/json"));
        try {
            ApiJson.write(view, body);
            body.finish();
        } catch (IOException failed) {
            if (body.socket == null) {
                throw new IllegalArgumentException("cannot write as JSON: " + view.getClass(), failed);
            }
            // The status is already sent, so the only way to signal the error is to abort the connection.
            LOG.debug("the response to {} was cut off", context.path(), failed);
            ServletContextRequest.getServletContextRequest(context.req())
                    .getServletChannel()
                    .abort(failed);
        }
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        if (System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
            throw new IOException("the client did not read the response within " + TIMEOUT.toSeconds() + " s");
        }
        if (socket == null && buffer.size() + length >= LARGE_BODY_BYTES) {
            socket = open();
            buffer.writeTo(socket);
        }
        (socket == null ? buffer : socket).write(bytes, offset, length);
    }

    private OutputStream open() throws IOException {
        if (!acceptsGzip(Objects.requireNonNullElse(context.header("Accept-Encoding"), ""))) {
            return context.res().getOutputStream();
        }
        context.header("Content-Encoding", "gzip");
        return new GZIPOutputStream(context.res().getOutputStream(), LARGE_BODY_BYTES);
    }

    private void finish() throws IOException {
        if (socket == null) {
            context.result(buffer.toByteArray());
        } else {
            socket.close();
        }
    }

    /** See Accept-Encoding in RFC 9110. */
    private static boolean acceptsGzip(String header) {
        return Arrays.stream(header.toLowerCase(Locale.ROOT).split(","))
                .map(String::strip)
                .anyMatch(coding ->
                        coding.equals("gzip") || coding.startsWith("gzip;") && !coding.matches(".*;\\s*q=0(\\.0*)?"));
    }
}
