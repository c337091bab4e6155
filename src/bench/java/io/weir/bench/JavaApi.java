// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.model.Plural;
import io.weir.testing.BuiltProgram;
import io.weir.testing.Run;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalDouble;
import java.util.stream.IntStream;

/** Measures configuration changes through the Java API, in a separate program that uses the Weir build under test. */
final class JavaApi implements ControlBenchmark {

    private static final String ALL = "all changes";

    @Override
    public String name() {
        return "java-api";
    }

    @Override
    public String description() {
        return "The changes of 'change', until the call returns, in a program of its own with both of the JVM's compilers.";
    }

    @Override
    public List<Integer> sizes(Effort effort) {
        return List.of(LargeConfig.PROXIES / 10, LargeConfig.PROXIES);
    }

    @Override
    public String describe(int size) {
        return Plural.of(size, "proxy", "proxies");
    }

    @Override
    public Release baselineRelease() {
        return Release.F321F1A;
    }

    @Override
    public OptionalDouble maxRatio(String row, int proxies) {
        return row.equals(ALL) ? OptionalDouble.of(1) : OptionalDouble.empty();
    }

    @Override
    public List<Row> measure(Checkout checkout, int proxies, Effort effort) {
        Path pins = WeirProcess.pinPath(name());
        try (Router router = new Router()) {
            Path namespace = router.path(Router.BALANCER);
            try {
                String output = Run.command(command(checkout, namespace, pins, proxies, effort));
                return rows(output.lines()
                        .filter(line -> line.startsWith(JavaChanges.RESULT_PREFIX))
                        .flatMap(line -> Arrays.stream(line.substring(JavaChanges.RESULT_PREFIX.length())
                                .split(" ")))
                        .mapToDouble(Double::parseDouble)
                        .toArray());
            } finally {
                checkout.detach(namespace, pins);
            }
        }
    }

    private static String[] command(Checkout checkout, Path namespace, Path pins, int proxies, Effort effort) {
        List<String> weir = BuiltProgram.commandForCheckout(checkout.root());
        return new String[] {
            "nsenter",
            "--net=" + namespace,
            weir.getFirst(),
            "--enable-native-access=ALL-UNNAMED",
            "-XX:+UseSerialGC",
            "-Xmx2g",
            "-cp",
            weir.get(weir.indexOf("-cp") + 1) + ":"
                    + Checkout.WORKING_TREE.root().resolve("target/test-classes"),
            JavaChanges.class.getName(),
            pins.toString(),
            Integer.toString(proxies),
            Integer.toString(Changes.CHANGES_PER_ROUND * effort.rounds())
        };
    }

    /** Groups the timings by kind of change, and returns a report row for each kind, plus two summary rows. */
    private static List<Row> rows(double[] millis) {
        List<Row> rows = new ArrayList<>();
        int kinds = JavaChanges.KINDS.size();
        for (int kind = 0; kind < kinds; kind++) {
            double[] ofKind = IntStream.iterate(kind, i -> i < millis.length, i -> i + kinds)
                    .mapToDouble(i -> millis[i])
                    .toArray();
            rows.add(Row.of(JavaChanges.KINDS.get(kind), "ms", WEIR, ofKind));
        }
        rows.add(Row.of(ALL, "ms", WEIR, millis));
        rows.add(Row.of(ALL + ", p99", "ms", WEIR, new Samples(millis).quantile(0.99)));
        return rows;
    }
}
