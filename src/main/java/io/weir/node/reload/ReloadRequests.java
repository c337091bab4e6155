package io.weir.node.reload;

import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Runs reloads on a separate thread, for callers that do not wait. All requests that arrive during a reload are merged
 * into one more reload. It starts after the last of them, so it sees their changes to the file.
 */
public final class ReloadRequests implements AutoCloseable {

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

    private final Consumer<String> reload;
    private final Set<String> reasons = new LinkedHashSet<>();
    private final Thread thread =
            Thread.ofPlatform().name("weir-reload").daemon().unstarted(this::run);
    private boolean closed;

    /** @param reload receives the reasons for the reload; must not throw */
    public ReloadRequests(Consumer<String> reload) {
        this.reload = reload;
    }

    public ReloadRequests start() {
        thread.start();
        return this;
    }

    public synchronized void request(String why) {
        reasons.add(why);
        notifyAll();
    }

    private void run() {
        try {
            for (Collection<String> why = next(); !why.isEmpty(); why = next()) {
                reload.accept(String.join(", ", why));
            }
        } catch (InterruptedException ended) {
            Thread.currentThread().interrupt();
        }
    }

    /** Empty once closed. */
    private synchronized Collection<String> next() throws InterruptedException {
        while (reasons.isEmpty() && !closed) {
            wait();
        }
        Set<String> taken = closed ? Set.of() : new LinkedHashSet<>(reasons);
        reasons.clear();
        return taken;
    }

    /** Waits for a running reload, with a timeout because the file's disk may hang. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
            notifyAll();
        }
        try {
            thread.join(CLOSE_TIMEOUT);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
