// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import java.util.List;
import java.util.OptionalDouble;

/** A benchmark of the control plane that can measure the built program of any checkout. {@link ControlPart} runs it. */
interface ControlBenchmark {

    /** The name of the only column in the rows that {@link #measure} returns. */
    String WEIR = Checkout.OWN.name();

    /** See {@link Part#name}. */
    String name();

    /** See {@link Part#method}. */
    String method();

    /** See {@link Part#commands}. */
    default List<String> commands() {
        return List.of();
    }

    /** The sizes to measure, in ascending order. */
    List<Integer> sizes(Effort effort);

    /** Returns a size with its noun, such as "100 targets". */
    String describe(int size);

    /** How often {@link #measure} runs for each size if there is no other checkout. */
    default int rounds(Effort effort) {
        return 1;
    }

    /** Starts the checkout's program, measures it and stops it. Each call returns the same rows in the same order. */
    List<Row> measure(Checkout checkout, int size, Effort effort) throws Exception;

    /** The earlier release that serves as the baseline for {@link #limit}. */
    default Release release() {
        return Release.DCE33878;
    }

    /**
     * Returns the largest acceptable ratio of this tree's result to the result of {@link #release}, for one row of the
     * report. Returns an empty value if the row has no such goal.
     */
    OptionalDouble limit(String row, int size);

    /** Returns the row's goals that do not depend on a release. */
    default List<Goal> goals(Row row, int size) {
        return List.of();
    }
}
