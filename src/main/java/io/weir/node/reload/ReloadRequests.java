package io.weir.node.reload;

import io.weir.model.Interrupts;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Runs reloads asynchronously on a separate thread. All requests that arrive during a reload are merged into one
 * follow-up reload. Every request is thus followed by a new read of the file, so no edit is missed.
 */
public final class ReloadRequests implements AutoCloseable {

    private static final long CLOSE_TIMEOUT_SECONDS = 5;

    private final Consumer<String> reload;
    private final Set<String> reasons = new LinkedHashSet<>();
    private final ExecutorService executor = Executors.newSingleThreadExecutor(
            Thread.ofPlatform().name("weir-reload").daemon().factory());

    /** @param reload performs a reload and must not throw. It receives the reason, for use in log messages */
    public ReloadRequests(Consumer<String> reload) {
        this.reload = reload;
    }

    public synchronized void request(String reason) {
        if (reasons.isEmpty() && !executor.isShutdown()) {
            executor.execute(() -> takeReasons().ifPresent(reload));
        }
        reasons.add(reason);
    }

    private synchronized Optional<String> takeReasons() {
        String joined = String.join(", ", reasons);
        reasons.clear();
        return executor.isShutdown() ? Optional.empty() : Optional.of(joined);
    }

    /** Waits for a running reload, but with a timeout, because reading the file may hang on a faulty disk. */
    @Override
    public void close() {
        synchronized (this) {
            executor.shutdown();
        }
        Interrupts.await(() -> executor.awaitTermination(CLOSE_TIMEOUT_SECONDS, TimeUnit.SECONDS));
    }
}
