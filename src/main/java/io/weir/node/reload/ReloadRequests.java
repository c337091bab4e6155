package io.weir.node.reload;

import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Runs reloads asynchronously on a separate thread. All requests that arrive during a reload are merged into one
 * follow-up reload. Every request is thus followed by a new read of the file, so no edit is missed.
 */
public final class ReloadRequests implements AutoCloseable {

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

    private final Consumer<String> reload;
    private final Set<String> reasons = new LinkedHashSet<>();
    private final Thread thread =
            Thread.ofPlatform().name("weir-reload").daemon().unstarted(() -> Interrupts.await(this::run));
    private boolean closed;

    /** @param reload runs a reload, given the reason to log; must not throw */
    public ReloadRequests(Consumer<String> reload) {
        this.reload = reload;
    }

    public ReloadRequests start() {
        thread.start();
        return this;
    }

    public synchronized void request(String reason) {
        reasons.add(reason);
        notifyAll();
    }

    private void run() throws InterruptedException {
        for (List<String> batch = next(); !batch.isEmpty(); batch = next()) {
            reload.accept(String.join(", ", batch));
        }
    }

    private synchronized List<String> next() throws InterruptedException {
        while (reasons.isEmpty() && !closed) {
            wait();
        }
        List<String> taken = closed ? List.of() : List.copyOf(reasons);
        reasons.clear();
        return taken;
    }

    /** Waits for a running reload, but with a timeout, because reading the file may hang on a faulty disk. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
            notifyAll();
        }
        Interrupts.await(() -> thread.join(CLOSE_TIMEOUT));
    }
}
