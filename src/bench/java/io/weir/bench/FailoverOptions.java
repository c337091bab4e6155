package io.weir.bench;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * The options of the failover drill.
 *
 * @param connections how many connections are open all the time
 * @param burst how many connections are opened in the last second before each event
 * @param soakMinutes 0 to measure events; otherwise how long to watch a pair without events, whose VIPs should not move
 * @param nice the niceness of the processes that keep all processors busy meanwhile
 */
record FailoverOptions(
        int connections, int burst, Set<String> scenarios, Set<String> balancers, int soakMinutes, int nice) {

    static final String USAGE =
            "--connections N, --rate N, --blows NAME,…, --balancers NAME,…, or --soak MINUTES [--nice N]";

    static final String WEIR = "weir";
    static final String FULL_NAT = "weir-full-nat";
    static final String BY_NAME = "weir-full-nat-sni";
    static final String CONNTRACKD = "nft+conntrackd";

    /** The events by their names on the command line, in the order in which they run. */
    enum Scenario {
        NOTHING,
        CUT,
        KILL,
        FREEZE,
        PLANNED,
        POWER_OFF,
        JVM,
        TWO_DEATHS,
        RESHUFFLE;

        String word() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    static FailoverOptions of(Options options) {
        return new FailoverOptions(
                options.number("--connections", 10_000),
                options.number("--rate", 3_000),
                options.choice(
                        "--blows",
                        Arrays.stream(Scenario.values()).map(Scenario::word).toList()),
                options.choice("--balancers", List.of(CONNTRACKD, WEIR, FULL_NAT, BY_NAME)),
                options.number("--soak", 0),
                options.number("--nice", 0));
    }

    boolean wants(Scenario scenario) {
        return scenarios.contains(scenario.word());
    }

    boolean wantsAny(Scenario... some) {
        return Arrays.stream(some).anyMatch(this::wants);
    }
}
