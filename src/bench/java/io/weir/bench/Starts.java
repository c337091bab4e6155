// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.model.Plural;
import java.util.List;
import java.util.OptionalDouble;

/** Measures the time from a node's start to its first forwarded traffic, and its memory use afterwards. */
final class Starts implements ControlBenchmark {

    private static final String START = "start to forwarding";
    private static final String RESIDENT = "resident";

    @Override
    public String name() {
        return "start";
    }

    @Override
    public String description() {
        return "From the command 'weir run' of a source tree until the node says that it forwards. With several proxies, one"
                + " of them has " + LargeConfig.ROUTES_PER_PROXY + " source routes for each proxy, and a group of "
                + LargeConfig.TARGETS
                + " targets.";
    }

    @Override
    public List<Integer> sizes(Effort effort) {
        return List.of(1, LargeConfig.PROXIES / 10, LargeConfig.PROXIES);
    }

    @Override
    public String describe(int size) {
        return Plural.of(size, "proxy", "proxies");
    }

    @Override
    public int rounds(Effort effort) {
        return effort.bulkRounds();
    }

    @Override
    public List<Row> measure(Checkout checkout, int proxies, Effort effort) {
        try (Router router = new Router();
                WeirProcess weir = new WeirProcess(
                        checkout,
                        router.path(Router.BALANCER),
                        name(),
                        proxies == 1 ? LargeConfig.singleProxy() : LargeConfig.large(proxies),
                        ":xdp-mode :native :max-connections 100000")) {
            return List.of(
                    Row.of(START, "s", WEIR, weir.startSeconds()),
                    Row.of(RESIDENT, "MB", WEIR, weir.residentMegabytes()));
        }
    }

    @Override
    public OptionalDouble maxRatio(String row, int proxies) {
        return OptionalDouble.of(row.equals(START) ? 0.6 : 1);
    }

    @Override
    public List<Goal> goals(Row row, int proxies) {
        return row.name().equals(RESIDENT) && proxies == 1
                ? List.of(Goal.atMost(RESIDENT, row.median(WEIR), 160))
                : List.of();
    }
}
