// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.PrimitiveIterator;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ControlPartTest {

    private static final Checkout RELEASE = new Checkout(Path.of("release"), "dce33878");
    private static final Checkout REVISION = new Checkout(Path.of("revision"), "0123abcd");
    private static final double FAILS = Double.NaN;

    @Test
    void a_benchmark_compares_two_weir_versions_by_the_median_ratio_of_their_run_times() throws Exception {
        // The two versions take turns running first. The last six arguments are their times, in execution order:
        //   round 1: current 1, release 4   (ratio 0.25)
        //   round 2: release 10, current 4  (ratio 0.40, the median)
        //   round 3: current 9, release 10  (ratio 0.90)
        Row row = compareWith(RELEASE, 3, 1, 4, 10, 4, 9, 10);

        assertThat(row.of("weir").values()).containsExactly(1, 4, 9);
        assertThat(row.of("dce33878").values()).containsExactly(4, 10, 10);
        assertThat(row.note()).isEqualTo("ratio 0.40, 0.25 to 0.90");
        assertThat(row.goals()).containsExactly(Goal.atMost("weir / dce33878", 0.4, 0.5));
    }

    @Test
    void a_benchmark_against_an_unreleased_commit_reports_only_the_time_ratio() throws Exception {
        Row row = compareWith(REVISION, 1, 1, 4);

        assertThat(row.note()).isEqualTo("ratio 0.25, 0.25 to 0.25");
        assertThat(row.goals()).isEmpty();
    }

    @Test
    void a_benchmark_against_an_unreleased_commit_continues_if_that_commit_fails() throws Exception {
        Row row = compareWith(REVISION, 2, 1, FAILS, 2);

        assertThat(row.values()).containsOnlyKeys("weir");
        assertThat(row.note()).endsWith("0123abcd failed: too large");
        // A failure of a released version, however, aborts the benchmark.
        assertThatThrownBy(() -> compareWith(RELEASE, 1, 1, FAILS)).hasMessage("dce33878 failed: too large");
    }

    @Test
    void a_benchmark_checks_that_the_time_grows_about_linearly_with_the_workload() throws Exception {
        // Only workloads that differ by a factor of 10 are compared, here 16 and 160. Their times are 2 s and 26 s.
        List<Row> rows = run(Optional.empty(), List.of(1, 16, 160), 1, 2, 26);

        assertThat(rows)
                .map(Row::goals)
                .containsExactly(List.of(), List.of(), List.of(Goal.atMost("weir / a tenth of the size", 13, 12)));
    }

    @ParameterizedTest
    @CsvSource({"s, 1", "ms, 1", "MB, 0"})
    void only_times_have_a_growth_goal(String unit, int goals) throws Exception {
        List<Row> rows = new ArrayList<>();
        FakeBenchmark benchmark =
                new FakeBenchmark(List.of(1, 10), unit, DoubleStream.of(1, 2).iterator());

        new ControlPart(benchmark, Optional.empty(), OptionalInt.empty()).run(Effort.SHORT, rows::add);

        assertThat(rows.getLast().goals()).hasSize(goals);
    }

    private static Row compareWith(Checkout baseline, int rounds, double... seconds) throws Exception {
        return run(Optional.of(new ControlPart.Baseline(baseline, rounds)), List.of(1), seconds)
                .getFirst();
    }

    private static List<Row> run(Optional<ControlPart.Baseline> baseline, List<Integer> sizes, double... seconds)
            throws Exception {
        List<Row> rows = new ArrayList<>();
        new ControlPart(
                        new FakeBenchmark(sizes, "s", DoubleStream.of(seconds).iterator()),
                        baseline,
                        OptionalInt.empty())
                .run(Effort.SHORT, rows::add);
        return rows;
    }

    /** A fake benchmark that returns the next of the given results each time it runs. */
    private record FakeBenchmark(List<Integer> sizes, String unit, PrimitiveIterator.OfDouble results)
            implements ControlBenchmark {

        @Override
        public String name() {
            return "scripted";
        }

        @Override
        public String description() {
            return "";
        }

        @Override
        public List<Integer> sizes(Effort effort) {
            return sizes;
        }

        @Override
        public String describe(int size) {
            return Integer.toString(size);
        }

        @Override
        public List<Row> measure(Checkout checkout, int size, Effort effort) {
            double result = results.nextDouble();
            if (Double.isNaN(result)) {
                throw new IllegalStateException("too large");
            }
            return List.of(Row.of("work", unit, WEIR, result));
        }

        @Override
        public OptionalDouble maxRatio(String row, int size) {
            return OptionalDouble.of(0.5);
        }
    }
}
