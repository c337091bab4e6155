package io.weir.stats;

import java.util.function.Consumer;

/** Reads the data path's events. Each event is delivered once. Not thread-safe. */
public interface EventSource extends AutoCloseable {

    /** Passes up to {@code limit} waiting events to the consumer, and returns their number. Does not block. */
    int read(Consumer<RawEvent> consumer, int limit);

    /** Waits until there are events to read, or for the timeout. May return earlier. */
    default void await(int timeoutMillis) {}

    /** Makes current and future calls to {@link #await} return immediately. Thread-safe. */
    default void cancelAwait() {}

    /** Stops reading. Unread events stay for the next reader. */
    @Override
    void close();
}
