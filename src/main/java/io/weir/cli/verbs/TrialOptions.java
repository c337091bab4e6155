package io.weir.cli.verbs;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Options that try a health check with other settings than the target has. Their names are the keys of the configuration. */
final class TrialOptions {

    @Option(names = "--type", paramLabel = "TYPE", description = "With --check: tcp, http or https")
    private @Nullable String type;

    @Option(names = "--path", paramLabel = "PATH", description = "With --check: the path of the request")
    private @Nullable String path;

    @Option(names = "--host", paramLabel = "HOST", description = "With --check: the Host header")
    private @Nullable String host;

    @Option(names = "--port", paramLabel = "PORT", description = "With --check: the port to check")
    private @Nullable Integer port;

    @Option(
            names = "--expected-codes",
            paramLabel = "CODE",
            split = ",",
            description = "With --check: the HTTP statuses that are a success, as in 200,204")
    private @Nullable List<Integer> expectedCodes;

    @Option(
            names = "--verify-tls",
            paramLabel = "BOOL",
            arity = "0..1",
            fallbackValue = "true",
            description = "With --check: the certificate must be valid; or false")
    private @Nullable Boolean verifyTls;

    @Option(names = "--timeout-ms", paramLabel = "MS", description = "With --check: how long it may take")
    private @Nullable Integer timeoutMs;

    /** The settings that are given, by the keys of the configuration. */
    Map<String, Object> given() {
        Map<String, Object> given = new LinkedHashMap<>();
        put(given, "type", type);
        put(given, "path", path);
        put(given, "host", host);
        put(given, "port", port);
        put(given, "expected-codes", expectedCodes);
        put(given, "verify-tls", verifyTls);
        put(given, "timeout-ms", timeoutMs);
        return given;
    }

    private static void put(Map<String, Object> given, String key, @Nullable Object value) {
        if (value != null) {
            given.put(key, value);
        }
    }
}
