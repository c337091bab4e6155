package io.weir.admin.server;

import io.javalin.http.Context;
import io.weir.model.Hashes;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A static file of the dashboard. These files are public; only the dashboard's API calls need a key. */
record DashboardFile(String type, byte[] bytes, String etag) {

    /** A file name cannot contain a slash, so a request cannot reach resources outside the dashboard's directory. */
    private static final Pattern PATH = Pattern.compile("/|/dashboard/[a-z-]+\\.(svg|css|js)");

    private static final Map<String, String> TYPES = Map.of(
            "html", "text/html; charset=utf-8",
            "svg", "image/svg+xml",
            "css", "text/css; charset=utf-8",
            "js", "text/javascript; charset=utf-8");

    /** The page may load only its own files, connect only to this node, and never inject HTML. */
    private static final String CONTENT_POLICY =
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none';"
                    + " form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    private static final Map<String, DashboardFile> BY_PATH = new ConcurrentHashMap<>();

    private static @Nullable DashboardFile read(String path) {
        String name = path.equals("/") ? "dashboard/index.html" : path.substring(1);
        try (InputStream in = DashboardFile.class.getResourceAsStream(name)) {
            if (in == null) {
                return null;
            }
            byte[] bytes = in.readAllBytes();
            String type = Objects.requireNonNull(TYPES.get(name.substring(name.lastIndexOf('.') + 1)));
            String etag = '"' + HexFormat.of().formatHex(Hashes.sha256().digest(bytes), 0, 12) + '"';
            return new DashboardFile(type, bytes, etag);
        } catch (IOException unreadable) {
            throw new UncheckedIOException(unreadable);
        }
    }

    void serve(Context context) {
        context.header("Content-Security-Policy", CONTENT_POLICY);
        context.header("X-Content-Type-Options", "nosniff");
        context.header("Referrer-Policy", "no-referrer");
        context.header("Cross-Origin-Opener-Policy", "same-origin");
        context.header("Cross-Origin-Resource-Policy", "same-origin");
        context.header("Cache-Control", "no-cache"); // browsers must revalidate, as the files change with each version
        context.header("ETag", etag);
        String cached = Objects.requireNonNullElse(context.header("If-None-Match"), "");
        if (Arrays.stream(cached.split(",")).map(String::strip).anyMatch(List.of("*", etag, "W/" + etag)::contains)) {
            context.status(304);
        } else {
            context.contentType(type).result(bytes);
        }
    }

    static Optional<DashboardFile> find(String path) {
        return PATH.matcher(path).matches()
                ? Optional.ofNullable(BY_PATH.computeIfAbsent(path, DashboardFile::read))
                : Optional.empty();
    }
}
