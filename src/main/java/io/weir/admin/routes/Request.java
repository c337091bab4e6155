package io.weir.admin.routes;

import static java.util.Objects.requireNonNullElse;

import io.javalin.http.Context;
import io.weir.admin.HttpError;
import io.weir.admin.routes.Route.Access;
import io.weir.admin.views.ApiJson;
import io.weir.model.Heap;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** An HTTP request as handlers see it, with the caller's rights and the heap memory that is reserved for it. */
public record Request(Context context, Route route, Access rights, RequestMemoryLimits.Reservation reserve) {

    /** Enough for ten thousand proxies with one route each. */
    public static final int MAX_BODY_BYTES = 4 << 20;

    /**
     * The size limit for an uploaded configuration: 16 MiB plus room for JSON escaping, or less if the heap is small.
     */
    static final int MAX_REVISION_BYTES = Math.clamp(Heap.LIMIT / 16, MAX_BODY_BYTES, 24 << 20);

    /** Request bodies up to this size are exempt from the memory budget, so they never wait behind large uploads. */
    private static final int SMALL_BODY_BYTES = 4 << 10;

    private static final String SUBJECT = "log-subject";
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    /** Adds a detail to this request's log line. */
    void setLogSubject(String subject) {
        context.attribute(SUBJECT, subject);
    }

    public Optional<String> logSubject() {
        return Optional.ofNullable(context.attribute(SUBJECT));
    }

    <T> T created(T view, String path) {
        context.header("Location", Route.API + path);
        setLogSubject("created " + Route.API + path);
        return view;
    }

    boolean allows(Access access) {
        return rights.compareTo(access) >= 0;
    }

    /** The author of a configuration revision. The user name is not verified. */
    public String author() {
        String user = requireNonNullElse(context.header("X-Weir-User"), "");
        return (user.matches("[!-~]{1,64}") ? user : "the admin API") + " from " + context.ip();
    }

    String path(String name) {
        return decode(route.pathValue(name, context.path()).replace("+", "%2B")); // in a path, + is not a space
    }

    /** Parses the query string. Javalin's own parser would silently drop malformed parameters. */
    public Map<String, List<String>> query() {
        Map<String, List<String>> query = new LinkedHashMap<>();
        for (String field : requireNonNullElse(context.queryString(), "").split("&")) {
            if (!field.isEmpty()) {
                String[] pair = field.split("=", 2);
                query.computeIfAbsent(decode(pair[0]), _ -> new ArrayList<>())
                        .add(pair.length == 2 ? decode(pair[1]) : "");
            }
        }
        return query;
    }

    private static String decode(String text) {
        try {
            return URLDecoder.decode(text, StandardCharsets.UTF_8);
        } catch (IllegalArgumentException malformed) {
            throw new HttpError(400, "malformed-query", "the query is not percent-encoded: write a % itself as %25");
        }
    }

    Optional<String> query(String name) {
        return Optional.ofNullable(context.queryParam(name));
    }

    <T> Optional<T> query(String name, Function<String, T> parser) {
        try {
            return query(name).map(parser);
        } catch (IllegalArgumentException refused) {
            throw HttpError.invalid("?" + name, String.valueOf(refused.getMessage()));
        }
    }

    boolean flag(String name) {
        String value = query(name).orElse("false");
        if (!value.equals("true") && !value.equals("false")) {
            throw HttpError.invalid("?" + name, "write true or false");
        }
        return value.equals("true");
    }

    Optional<Integer> intQuery(String name, int min, int max) {
        return query(name).map(text -> {
            int number = text.matches("0|[1-9][0-9]{0,8}") ? Integer.parseInt(text) : min - 1;
            if (number < min || number > max) {
                throw HttpError.invalid("?" + name, "write a whole number, " + min + " to " + max);
            }
            return number;
        });
    }

    Fields fields() {
        return new Fields(body());
    }

    Object body() {
        return body(MAX_BODY_BYTES);
    }

    Object body(int maxBytes) {
        String type = requireNonNullElse(context.contentType(), "");
        if (!type.split(";", 2)[0].strip().equalsIgnoreCase("application/json")) {
            throw new HttpError(415, "unsupported-media-type", "send the body as Content-Type: application/json");
        }
        return ApiJson.parse(read(maxBytes));
    }

    /** Rejects a request that has a body. An empty JSON object is allowed, because some clients always send one. */
    public void requireNoBody() {
        if (context.contentLength() <= 0 && context.header("Transfer-Encoding") == null) {
            return;
        }
        String text = new String(read(MAX_BODY_BYTES), StandardCharsets.UTF_8).strip();
        if (!text.isEmpty() && !text.matches("\\{\\s*}|null")) {
            throw HttpError.invalid("", "this path takes no body: leave it out, or use query parameters");
        }
    }

    /** Reads the request body with an overall deadline, because a very slow sender never triggers the idle timeout. */
    private byte[] read(int maxBytes) {
        long start = System.nanoTime();
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        byte[] buffer = new byte[8192];
        try (InputStream in = context.bodyInputStream()) {
            for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
                if (body.size() <= SMALL_BODY_BYTES && body.size() + read > SMALL_BODY_BYTES) {
                    long waitingSince = System.nanoTime();
                    long length = context.req().getContentLengthLong();
                    reserve.forBody(length < 0 ? maxBytes : Math.min(length, maxBytes));
                    start += System.nanoTime() - waitingSince;
                }
                body.write(buffer, 0, read);
                if (body.size() > maxBytes) {
                    throw new HttpError(413, "body-too-large", "the body must have at most " + maxBytes + " bytes");
                }
                if (System.nanoTime() - start > TIMEOUT.toNanos()) {
                    throw new HttpError(
                            408, "body-too-slow", "the body must arrive within " + TIMEOUT.toSeconds() + " seconds");
                }
            }
        } catch (IOException disconnected) {
            throw new HttpError(400, "body-cut-off", "the body is incomplete");
        }
        return body.toByteArray();
    }
}
