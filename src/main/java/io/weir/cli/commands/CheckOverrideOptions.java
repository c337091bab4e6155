package io.weir.cli.commands;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Options that override a target's health check settings for one check. They are named after configuration keys. */
final class CheckOverrideOptions {

    @Option(
            names = "--type",
            paramLabel = "TYPE",
            description = "With --check: a :type of :health-check, such as tcp, http, dns or postgres")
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
            description = "With --check: the HTTP status codes that count as success, as in 200-399,401")
    private @Nullable List<String> expectedCodes;

    @Option(
            names = "--verify-tls",
            paramLabel = "BOOL",
            arity = "0..1",
            fallbackValue = "true",
            description = "With --check: whether the certificate must be valid")
    private @Nullable Boolean verifyTls;

    @Option(names = "--method", paramLabel = "METHOD", description = "With --check: the HTTP method")
    private @Nullable String method;

    @Option(names = "--send", paramLabel = "TEXT", description = "With --check: the text to send")
    private @Nullable String send;

    @Option(
            names = "--expect",
            paramLabel = "TEXT",
            description = "With --check: the text that the response must contain")
    private @Nullable String expect;

    @Option(names = "--query", paramLabel = "NAME", description = "With --check: the name to query at a DNS server")
    private @Nullable String query;

    @Option(names = "--user", paramLabel = "USER", description = "With --check: the database user")
    private @Nullable String user;

    @Option(names = "--role", paramLabel = "ROLE", description = "With --check: primary or replica")
    private @Nullable String role;

    @Option(names = "--timeout-ms", paramLabel = "MS", description = "With --check: the timeout")
    private @Nullable Integer timeoutMs;

    @Spec
    private CommandSpec self;

    Map<String, Object> overrides() {
        Map<String, Object> values = new LinkedHashMap<>();
        for (OptionSpec option : self.options()) {
            Optional.ofNullable(option.getValue())
                    .ifPresent(value -> values.put(option.longestName().substring(2), value));
        }
        if (expectedCodes != null) { // the API expects a single status code as a number, and a range as a string
            Function<String, Object> toJson = code -> code.matches("[0-9]{1,9}") ? Integer.valueOf(code) : code;
            values.put("expected-codes", expectedCodes.stream().map(toJson).toList());
        }
        return values;
    }
}
