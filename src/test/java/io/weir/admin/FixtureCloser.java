package io.weir.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Closes test nodes ({@link AdminFixture}) in the background while the next tests run. Closing is slow, because the CLI and
 * browsers leave idle connections open. The admin API waits half a second for those connections when it stops.
 */
public final class FixtureCloser implements AutoCloseable {

    private final List<CompletableFuture<Void>> pendingCloses = new ArrayList<>();

    public void add(AdminFixture fixture) {
        pendingCloses.add(CompletableFuture.runAsync(fixture::close, Thread.ofPlatform()::start));
    }

    /** Waits until all test nodes are closed, and throws if closing any of them failed. */
    @Override
    public void close() {
        CompletableFuture<Void> allClosed = CompletableFuture.allOf(pendingCloses.toArray(CompletableFuture<?>[]::new));
        pendingCloses.clear();
        allClosed.join();
    }
}
