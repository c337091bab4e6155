package io.weir.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.bench.AdminApiConnection.Call;
import java.util.function.Consumer;

/** Measures a configuration reload that changes every target weight in a thousand proxies. */
final class Reloads implements Part {

    private static final String WEIR = "weir";
    private static final int WARM_UP_ROUNDS = 2;
    private static final int CHANGES = 2 * LargeConfig.PROXIES;
    private static final ObjectMapper JSON = new ObjectMapper();

    /**
     * The goal for a reload: about 0.3 ms per changed weight. To make the goal independent of the machine, it is
     * expressed in memory accesses, which typically take 100 ns each.
     */
    private static final int ACCESSES_PER_WEIGHT = 3_100;

    private int seed;

    @Override
    public String name() {
        return "reload";
    }

    @Override
    public String description() {
        return LargeConfig.PROXIES
                + " proxies of two targets each in a process with the program's own JVM options, all weights"
                + " changed in the file. POST reload: until the response, which lists every change. weir reload: the whole command,"
                + " with the launcher of a source tree and a JVM of its own.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.shell(Router.BALANCER, "ip link set lo up");
            router.callIn(Router.BALANCER, () -> {
                try (WeirProcess weir = new WeirProcess(
                                router.path(Router.BALANCER),
                                "reload",
                                LargeConfig.twoTargetProxies(seed),
                                ":xdp-mode :native :admin-api {:enabled true}");
                        AdminApiConnection calls = new AdminApiConnection()) {
                    measure(router, weir, calls, effort, rows);
                }
                return true;
            });
        }
    }

    private void measure(Router router, WeirProcess weir, AdminApiConnection calls, Effort effort, Consumer<Row> rows)
            throws Exception {
        String command = Checkout.WORKING_TREE.command("reload | wc -l");
        int rounds = effort.rounds();
        double[] apiSeconds = new double[rounds];
        double[] cpuSeconds = new double[rounds];
        double[] cliSeconds = new double[rounds];
        double[] unchangedSeconds = new double[rounds];
        for (int round = -WARM_UP_ROUNDS; round < rounds; round++) {
            int index = Math.max(0, round); // negative rounds are only for warm-up
            weir.writeConfig(LargeConfig.twoTargetProxies(++seed));
            long startCpuNanos = weir.cpuNanos();
            apiSeconds[index] = seconds(() -> requireChanges(reloadViaApi(calls), CHANGES));
            cpuSeconds[index] = (weir.cpuNanos() - startCpuNanos) / 1e9;
            weir.writeConfig(LargeConfig.twoTargetProxies(++seed));
            cliSeconds[index] =
                    seconds(() -> requireChanges(parseCount(router.shell(Router.BALANCER, command)), CHANGES));
            unchangedSeconds[index] = seconds(() -> parseCount(router.shell(Router.BALANCER, command)));
        }
        MemoryLatency latency = MemoryLatency.measure();
        Row reload = Row.of("POST reload, " + CHANGES + " weights changed", "s", WEIR, apiSeconds);
        rows.accept(
                reload.withGoal(latency.atMost("a weight", 1e9 * reload.median(WEIR) / CHANGES, ACCESSES_PER_WEIGHT)));
        rows.accept(Row.of("the same, CPU of the node", "s", WEIR, cpuSeconds));
        Row cliReload = Row.of("weir reload, " + CHANGES + " weights changed", "s", WEIR, cliSeconds);
        rows.accept(cliReload.withGoal(
                latency.atMost("a weight", 1e9 * cliReload.median(WEIR) / CHANGES, ACCESSES_PER_WEIGHT)));
        rows.accept(Row.of("weir reload, nothing changed", "s", WEIR, unchangedSeconds));
        rows.accept(Row.of("resident after that", "MB", WEIR, weir.residentMegabytes()));
    }

    private interface Work {
        void run() throws Exception;
    }

    private static double seconds(Work work) throws Exception {
        long start = System.nanoTime();
        work.run();
        return (System.nanoTime() - start) / 1e9;
    }

    private static int reloadViaApi(AdminApiConnection calls) throws Exception {
        JsonNode response = JSON.readTree(calls.execute(new Call("POST", "reload", "")));
        return response.path("changes").size();
    }

    private static int parseCount(String output) {
        return Integer.parseInt(output.strip());
    }

    private static void requireChanges(int actual, int expected) {
        if (actual != expected) {
            throw new IllegalStateException("a reload reported " + actual + " changes instead of " + expected);
        }
    }
}
