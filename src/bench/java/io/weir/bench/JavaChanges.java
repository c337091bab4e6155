// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.LoadBalancer;
import io.weir.config.ConfigFile;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.SourceRoute;
import java.util.List;
import java.util.StringJoiner;
import java.util.function.IntConsumer;

/**
 * The configuration changes that the benchmark times. Use only the public API here, because this class also runs
 * against older releases.
 */
final class JavaChanges {

    /** A name for each kind of change, in the same order as the actions that {@link #actions} returns. */
    static final List<String> KINDS =
            List.of("a weight", "a target", "a source route", "a drain", "declared health", "a proxy");

    /** The number of unmeasured warm-up runs for each kind of change. */
    static final int WARM_UP_ROUNDS = 10;

    static final String RESULT_PREFIX = "milliseconds: ";

    static final String VIP = "192.0.2.1";
    static final String EXTRA_VIP = "198.18.9.9";
    static final Endpoint DRAINED = Endpoint.parse("172.20.0.5:8080");
    static final Endpoint FORCED = Endpoint.parse("172.20.0.6:8080");

    final List<Group> weights = List.of(group(LargeConfig.targets(2)), group(LargeConfig.targets(3)));
    final List<Group> targets = List.of(group(changedTargets(2)), group(changedTargets(3)));
    final SourceRoute route =
            proxies(LargeConfig.large()).getFirst().sourceRoutes().getFirst();
    final Proxy extraProxy = proxies(
                    "[" + LargeConfig.proxy("extra", EXTRA_VIP, "{:ip \"172.20.9.250\" :port 8080}", "") + "]")
            .getFirst();

    /**
     * Cycles through the kinds of change, and prints the durations of all changes on one line.
     *
     * @param arguments the pin path, the number of proxies, and the number of changes of each kind
     */
    public static void main(String[] arguments) {
        String configuration = "{:proxies %s :settings {:xdp-mode :native :max-connections 100000 :pin-path \"%s\"}}"
                .formatted(LargeConfig.large(Integer.parseInt(arguments[1])), arguments[0]);
        StringJoiner result = new StringJoiner(" ", RESULT_PREFIX, "");
        try (LoadBalancer balancer = LoadBalancer.start(ConfigFile.parse(configuration, "bench"))) {
            List<IntConsumer> changes = new JavaChanges().actions(balancer);
            for (int i = 0; i < WARM_UP_ROUNDS + Integer.parseInt(arguments[2]); i++) {
                for (IntConsumer change : changes) {
                    long start = System.nanoTime();
                    change.accept(i);
                    double millis = (System.nanoTime() - start) / 1e6;
                    if (i >= WARM_UP_ROUNDS) {
                        result.add(Double.toString(millis));
                    }
                }
            }
        }
        System.out.println(result);
    }

    /** Returns an action for each kind of change. An action takes the number of the iteration. */
    List<IntConsumer> actions(LoadBalancer balancer) {
        String main = LargeConfig.MAIN;
        return List.of(
                i -> balancer.proxies().replaceTargets(main, weights.get(i % 2)),
                i -> balancer.proxies().replaceTargets(main, targets.get(i % 2)),
                alternate(
                        () -> balancer.routes(main).remove(route.source()),
                        () -> balancer.routes(main).add(route)),
                alternate(
                        () -> balancer.drains().start(main, DRAINED),
                        () -> balancer.drains().undrain(main, DRAINED)),
                alternate(
                        () -> balancer.health().force(main, FORCED, false),
                        () -> balancer.health().release(main, FORCED)),
                alternate(
                        () -> balancer.proxies().add(extraProxy),
                        () -> balancer.proxies().remove(extraProxy.name())));
    }

    private static IntConsumer alternate(Runnable first, Runnable second) {
        return i -> (i % 2 == 0 ? first : second).run();
    }

    private static Group group(String targets) {
        return proxies("[" + LargeConfig.proxy(LargeConfig.MAIN, VIP, targets, "") + "]")
                .getFirst()
                .defaultGroup();
    }

    private static List<Proxy> proxies(String edn) {
        return ConfigFile.parse("{:proxies " + edn + "}", "bench").proxies();
    }

    /** Returns the large target list with one address and one weight changed. Both new values depend on the seed. */
    private static String changedTargets(int seed) {
        return LargeConfig.targets(seed).replace("172.20.4.200", "172.20.8." + seed);
    }
}
