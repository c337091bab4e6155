package io.weir.bench;

import java.util.List;
import java.util.function.Consumer;

/** One benchmark of the suite: a group of measurements that share a setup. */
interface Part {

    /** The name that selects this benchmark on the command line. */
    String name();

    /** Returns one or two sentences for the report that say what is measured and how. */
    String description();

    /** The external programs that this benchmark needs. */
    default List<String> requiredCommands() {
        return List.of();
    }

    /** Whether this benchmark runs only when named explicitly, because it takes minutes or boots virtual machines. */
    default boolean isOptIn() {
        return false;
    }

    /**
     * Runs the benchmark, and removes everything that it has set up, even after a failure.
     *
     * @param rows receives each result row as soon as it is measured
     */
    void run(Effort effort, Consumer<Row> rows) throws Exception;
}
