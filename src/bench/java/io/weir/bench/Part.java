package io.weir.bench;

import java.util.List;
import java.util.function.Consumer;

/** A group of measurements with a common setup. */
interface Part {

    /** The name on the command line. */
    String name();

    /** Describes in one or two sentences for the report what is measured and how. */
    String method();

    /** The external programs that this part needs. */
    default List<String> commands() {
        return List.of();
    }

    /** Whether this part runs only on request, because it takes minutes or boots machines. */
    default boolean byHand() {
        return false;
    }

    /**
     * Measures. All resources are removed before this returns or throws.
     *
     * @param rows receives each row as soon as it is measured
     */
    void run(Effort effort, Consumer<Row> rows) throws Exception;
}
