package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.schema.HostName;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.HealthCheck;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

public final class HealthCheckKeys {

    private static final Kind<HealthCheck.Type> TYPE = Kind.oneOf(HealthCheck.Type.class);

    private static final Pattern RANGE = Pattern.compile("[1-5][0-9]{2}-[1-5][0-9]{2}");
    private static final int MIN_RANGE_SIZE = 20;

    public static final Structure<HealthCheck> STRUCTURE = Structure.of(
                    "a health check is a map such as {:type :tcp}", HealthCheck.DEFAULT, HealthCheckKeys::read)
            .named("HealthCheck");

    private HealthCheckKeys() {}

    private static Optional<HealthCheck> read(Keys<HealthCheck> keys) {
        Kind<Integer> thresholds = Kind.integer("thresholds are", 1, HealthCheck.MAX_THRESHOLD);
        var interval = Kind.millis(HealthCheck.MIN_INTERVAL_MS, HealthCheck.MAX_INTERVAL_MS);
        var timeout = Kind.millis(HealthCheck.MIN_TIMEOUT_MS, HealthCheck.MAX_TIMEOUT_MS);
        Kind<String> host = Kind.parsed(HostName::requireHeader, "write the Host header as a string");
        HealthCheck check = new HealthCheck(
                keys.key("type", "type of check").optional(TYPE, HealthCheck::type),
                keys.key("path", "HTTP request path").optional(CommonKinds.URL_PATH, HealthCheck::path),
                keys.key("interval-ms", "time between checks").optional(interval, HealthCheck::interval),
                keys.key("timeout-ms", "timeout of one check; it may exceed the interval")
                        .optional(timeout, HealthCheck::timeout),
                keys.key("healthy-threshold", "consecutive successes that make a target healthy")
                        .optional(thresholds, HealthCheck::healthyThreshold),
                keys.key("unhealthy-threshold", "consecutive failures that make a target unhealthy")
                        .optional(thresholds, HealthCheck::unhealthyThreshold),
                keys.key("expected-codes", "accepted HTTP status codes, such as `[\"200-399\" 401]`")
                        .optional(codes(), HealthCheck::expectedCodes),
                keys.key("host", "HTTP Host header and TLS server name")
                        .inherited(host, "the target's `:host` or address", HealthCheck::host),
                keys.key("port", "port to check").inherited(Kind.PORT, "the target's port", HealthCheck::port),
                keys.key("verify-tls", "verify the target's certificate").flag(HealthCheck::verifyTls));
        check = check.with(CheckOptionKeys.read(keys.part(HealthCheck::options), check.type()));
        // Health checks use the same PROXY protocol version as client connections do. If client connections have no
        // PROXY header, checks use version 1.
        check = check.withProxyProtocol(keys.key("proxy-protocol", "start each check with a PROXY protocol header")
                .maybe(
                        Kind.FLAG,
                        "same as the proxy, but `false` if the check connects to a separate port",
                        HealthCheck::proxyProtocol)
                .or(() -> keys.defaults().flatMap(HealthCheck::proxyProtocol)));
        keys.close();
        if (check.type() == HealthCheck.Type.COMMAND
                && check.options().command().isEmpty()
                && !keys.has("command")) {
            return keys.refuse("command", "is missing; write the name of a program under :commands");
        }
        return Optional.of(check);
    }

    private static Kind<List<Integer>> codes() {
        Kind<Integer> code = Kind.integer("HTTP codes are", 100, 599);
        Kind<List<Integer>> range = Kind.of(
                value -> value.edn() instanceof Edn.Text(String text, int _) && text.contains("-")
                        ? range(text).or(() -> value.refuseFor("write a range of 100-599 such as \"200-399\""))
                        : code.read(value).map(List::of),
                codes -> codes.size() == 1 ? codes.getFirst() : codes.getFirst() + "-" + codes.getLast(),
                () -> Map.of("oneOf", List.of(code.schema(), JsonSchema.type("string", "pattern", "^" + RANGE + "$"))));
        return Kind.nonEmptyVectorOf(range, "write a vector of HTTP codes, at least one")
                .as(ranges -> ranges.stream().flatMap(List::stream).toList(), HealthCheckKeys::ranges);
    }

    private static Optional<List<Integer>> range(String text) {
        if (!RANGE.matcher(text).matches()) {
            return Optional.empty();
        }
        int first = Integer.parseInt(text.substring(0, 3));
        int last = Integer.parseInt(text.substring(4));
        return CommonKinds.nonEmpty(IntStream.rangeClosed(first, last).boxed().toList());
    }

    /**
     * Groups consecutive status codes into ranges, such as 200-299. Older Weir versions cannot parse ranges, so short
     * runs stay ungrouped to keep most configurations compatible.
     */
    private static List<List<Integer>> ranges(List<Integer> codes) {
        List<List<Integer>> ranges = new ArrayList<>();
        for (int first = 0; first < codes.size(); first += ranges.getLast().size()) {
            int end = first + 1;
            while (end < codes.size() && codes.get(end) == codes.get(end - 1) + 1) {
                end++;
            }
            ranges.add(codes.subList(first, end - first < MIN_RANGE_SIZE ? first + 1 : end));
        }
        return ranges;
    }
}
