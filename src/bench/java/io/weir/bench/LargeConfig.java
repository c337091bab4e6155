package io.weir.bench;

import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Generates benchmark configurations. The small one has a single proxy. The large one has 1,000 proxies, and one of
 * these has 10,000 source routes and 1,000 targets.
 */
final class LargeConfig {

    static final int PROXIES = 1_000;
    static final int ROUTES_PER_PROXY = 10;
    static final int ROUTES = ROUTES_PER_PROXY * PROXIES;
    static final int TARGETS = 1_000;

    /** The name of the proxy with 10,000 routes and 1,000 targets. It listens on the VIP of {@link Addresses#V4}. */
    static final String MAIN = "main";

    private LargeConfig() {}

    static String singleProxy() {
        return "[" + proxy(MAIN, "192.0.2.1", "{:ip \"172.16.2.2\" :port 8080}", "") + "]";
    }

    static String large() {
        return large(PROXIES);
    }

    /** Returns the large benchmark configuration with this many proxies, and proportionally many source routes. */
    static String large(int proxies) {
        String routes = IntStream.range(0, ROUTES_PER_PROXY * proxies)
                .mapToObj(i -> "{:source \"11.%d.%d.0/24\" :target {:ip \"172.16.2.2\" :port 8080}}"
                        .formatted(i / 256, i % 256))
                .collect(Collectors.joining("\n", " :source-routes [", "]"));
        return IntStream.range(1, proxies)
                .mapToObj(i -> proxy(name(i), address(i), target(i), ""))
                .collect(Collectors.joining("\n", "[" + proxy(MAIN, "192.0.2.1", targets(1), routes) + "\n", "]"));
    }

    /** A thousand targets with weights. The weight of the first one depends on the seed. */
    static String targets(int seed) {
        return IntStream.range(0, TARGETS)
                .mapToObj(i -> "{:ip \"172.20.%d.%d\" :port 8080 :weight %d}"
                        .formatted(i / 200, 1 + i % 200, i == 0 ? 1 + seed % 7 : 1))
                .collect(Collectors.joining("\n", "[", "]"));
    }

    /** Returns the configuration of a proxy with one target. The seed determines the target. */
    static String singleTargetProxy(int number, int seed) {
        return proxy(name(number), address(number), target(seed), "");
    }

    /** A thousand proxies with two targets each. All weights depend on the seed. */
    static String twoTargetProxies(int seed) {
        int weight = 20 + seed % 60;
        String pair = "[{:ip \"172.20.%d.%d\" :port 8080 :weight " + weight
                + "} {:ip \"172.20.%1$d.%2$d\" :port 8081 :weight " + (100 - weight) + "}]";
        return IntStream.range(0, PROXIES)
                .mapToObj(i -> proxy(name(i), address(i), pair.formatted(i / 200, 1 + i % 200), ""))
                .collect(Collectors.joining("\n", "[", "]"));
    }

    static String name(int number) {
        return "proxy" + number;
    }

    private static String address(int number) {
        return "198.18." + number / 200 + "." + (1 + number % 200);
    }

    private static String target(int seed) {
        return "{:ip \"172.20.9." + (1 + seed % 200) + "\" :port 8080}";
    }

    static String proxy(String name, String address, String targets, String extraOptions) {
        return "{:name \"%s\" :listen {:interfaces [\"client0\"] :address \"%s\" :port 80 :protocols [:tcp]} :default-target %s%s}"
                .formatted(name, address, targets, extraOptions);
    }
}
