package io.weir.node.host;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;

/** The open resources of a node. They are closed in reverse order when the node stops or fails to start. */
public final class OpenResources implements AutoCloseable {

    private final Deque<Runnable> closers = new ArrayDeque<>();

    public <T> T add(T resource, Consumer<T> close) {
        closers.push(() -> close.accept(resource));
        return resource;
    }

    /** Closes all resources, even if some of them throw. The last exception is propagated. */
    @Override
    public void close() {
        if (!closers.isEmpty()) {
            try {
                closers.pop().run();
            } finally {
                close();
            }
        }
    }
}
