package io.weir.node.host;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;

/**
 * The open resources of a node. They are closed in reverse order when the node stops, or when a later one cannot be
 * opened.
 */
public final class OpenResources implements AutoCloseable {

    private final Deque<Runnable> open = new ArrayDeque<>();

    public <T> T add(T resource, Consumer<T> close) {
        open.push(() -> close.accept(resource));
        return resource;
    }

    /**
     * Closes all resources, also when one of them fails.
     *
     * @throws RuntimeException the first failure
     */
    @Override
    public void close() {
        try {
            while (!open.isEmpty()) {
                open.pop().run();
            }
        } finally {
            if (!open.isEmpty()) {
                close();
            }
        }
    }
}
