package io.weir.admin.server;

import io.javalin.config.JavalinConfig;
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
import java.util.function.Function;
import java.util.stream.Collectors;

/** The dashboard's static files, which need no API key. The page asks the operator for a key to call the API. */
final class Dashboard {

    static final List<String> FILES = List.of(
            "index.html",
            "icon.svg",
            "colours.css",
            "page.css",
            "parts.css",
            "tables.css",
            "api.js",
            "aside.js",
            "cluster.js",
            "confirm.js",
            "dom.js",
            "events.js",
            "failures.js",
            "hellos.js",
            "history.js",
            "main.js",
            "model.js",
            "path.js",
            "poll.js",
            "pools.js",
            "problems.js",
            "reason-table.js",
            "reasons.js",
            "series.js",
            "summary.js",
            "table.js",
            "targets.js",
            "tiles.js",
            "words.js");

    private static final Map<String, String> TYPES = Map.of(
            "html", "text/html; charset=utf-8",
            "svg", "image/svg+xml",
            "css", "text/css; charset=utf-8",
            "js", "text/javascript; charset=utf-8");

    /** The page may load only its own files, connect only to this node, and never inject HTML. */
    private static final Map<String, String> HEADERS = Map.of(
            "Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none';"
                    + " form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
            "X-Content-Type-Options",
            "nosniff",
            "Referrer-Policy",
            "no-referrer",
            "Cross-Origin-Opener-Policy",
            "same-origin",
            "Cross-Origin-Resource-Policy",
            "same-origin",
            "Cache-Control",
            "no-cache"); // browsers must revalidate, because the files change with each version of Weir

    private static final Map<String, File> BY_PATH =
            FILES.stream().map(File::read).collect(Collectors.toUnmodifiableMap(File::path, Function.identity()));

    private record File(String path, String type, byte[] bytes, String tag) {

        static File read(String name) {
            try (InputStream in = Objects.requireNonNull(
                    Dashboard.class.getResourceAsStream("dashboard/" + name), "missing resource " + name)) {
                byte[] bytes = in.readAllBytes();
                String type = Objects.requireNonNull(TYPES.get(name.substring(name.lastIndexOf('.') + 1)));
                String tag = '"' + HexFormat.of().formatHex(Hashes.sha256().digest(bytes), 0, 12) + '"';
                return new File(name.equals("index.html") ? "/" : "/dashboard/" + name, type, bytes, tag);
            } catch (IOException unreadable) {
                throw new UncheckedIOException(unreadable);
            }
        }

        void answer(Context context) {
            HEADERS.forEach(context::header);
            context.header("ETag", tag);
            String cached = Objects.requireNonNullElse(context.header("If-None-Match"), "");
            if (Arrays.stream(cached.split(",")).map(String::strip).anyMatch(List.of("*", tag, "W/" + tag)::contains)) {
                context.status(304);
            } else {
                context.contentType(type).result(bytes);
            }
        }
    }

    private Dashboard() {}

    static boolean has(String path) {
        return BY_PATH.containsKey(path);
    }

    static void addRoutes(JavalinConfig config) {
        for (File file : BY_PATH.values()) {
            config.routes.get(file.path(), file::answer);
            config.routes.head(file.path(), file::answer);
        }
    }
}
