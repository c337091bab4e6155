package io.weir.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Closes test nodes ({@link Rig}) in the background while the next tests run. Closing is slow, because the CLI and
 * browsers leave idle connections open. The admin API waits half a second for those connections when it stops.
 */
public final class StoppingRigs implements AutoCloseable {

    private final List<CompletableFuture<Void>> stopping = new ArrayList<>();

    public void add(Rig rig) {
        stopping.add(CompletableFuture.runAsync(rig::close, Thread.ofPlatform()::start));
    }

    /** Waits until all test nodes are closed, and throws if closing any of them failed. */
    @Override
    public void close() {
        CompletableFuture<Void> all = CompletableFuture.allOf(stopping.toArray(CompletableFuture<?>[]::new));
        stopping.clear();
        all.join();
    }
}
