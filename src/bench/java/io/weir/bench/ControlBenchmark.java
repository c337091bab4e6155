// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import java.util.List;
import java.util.OptionalDouble;

/**
 * A control plane benchmark. It can run against any checkout of Weir, so that two versions can be compared. {@link
 * ControlPart} runs it.
 */
interface ControlBenchmark {

    /** The column name under which {@link #measure} reports its results. */
    String WEIR = Checkout.WORKING_TREE.name();

    /** The name that selects this benchmark on the command line. */
    String name();

    /** Returns a short description of the measurement method, for the report. */
    String description();

    /** The external programs that this benchmark needs. */
    default List<String> requiredCommands() {
        return List.of();
    }

    /** Returns the workload sizes to measure, such as numbers of targets, in ascending order. */
    List<Integer> sizes(Effort effort);

    /** Describes a workload size for the report, such as "100 targets". */
    String describe(int size);

    /**
     * Returns how many times {@link #measure} runs for each workload size. A comparison of two builds ({@code
     * --against}) uses its own number of rounds instead.
     */
    default int rounds(Effort effort) {
        return 1;
    }

    /**
     * Starts the Weir build of the given source checkout, measures it and stops it. Every call returns the same result
     * rows in the same order.
     */
    List<Row> measure(Checkout checkout, int size, Effort effort) throws Exception;

    /** Returns the earlier Weir release that serves as this benchmark's baseline; see {@link #maxRatio}. */
    default Release baselineRelease() {
        return Release.DCE33878;
    }

    /** Returns the highest acceptable ratio of a result to its baseline, or empty if there is no limit. */
    OptionalDouble maxRatio(String row, int size);

    /** Returns any performance goals that a result row must meet in addition to {@link #maxRatio}. */
    default List<Goal> goals(Row row, int size) {
        return List.of();
    }
}
