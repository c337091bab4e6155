package io.weir.engine.loop;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.Command;
import io.weir.engine.facts.Event.Fact;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The engine's input queue. It holds up to 4,096 commands, and merges {@link Fact} events of the same type. */
final class Mailbox {

    static final int CAPACITY = 4096;

    record PendingCommand(Command event, CompletableFuture<Snapshot> result) {
        boolean isReplace() {
            return event instanceof Event.Replace;
        }

        void fail(RuntimeException failure) {
            result.completeExceptionally(failure);
        }
    }

    /** Consecutive events that were merged into one. {@code count} is the number of original events. */
    private record Merged(Fact fact, long count) {
        Merged mergeWith(Merged older) {
            return new Merged(fact.mergeWith(older.fact), count + older.count);
        }
    }

    private final Deque<PendingCommand> commands = new ArrayDeque<>();
    private final Map<Class<? extends Fact>, Deque<Merged>> facts = new LinkedHashMap<>();
    private boolean closed;

    synchronized CompletableFuture<Snapshot> put(Command command) {
        if (closed) {
            return CompletableFuture.failedFuture(closedError());
        }
        if (commands.size() >= CAPACITY) {
            return CompletableFuture.failedFuture(
                    new RefusedException(Reason.BUSY, CAPACITY + " commands are already queued: try again later"));
        }
        CompletableFuture<Snapshot> result = new CompletableFuture<>();
        commands.add(new PendingCommand(command, result));
        notifyAll();
        return result;
    }

    /** Queues an event, and merges it with waiting events of the same type. */
    synchronized void put(Fact fact) {
        Deque<Merged> queued = facts.computeIfAbsent(fact.getClass(), _ -> new ArrayDeque<>());
        Merged latest = new Merged(fact, 1);
        // Merging copies both batches. As in merge sort, merge only batches of equal size, to avoid quadratic time.
        while (!queued.isEmpty() && queued.getLast().count() == latest.count()) {
            latest = latest.mergeWith(queued.removeLast());
        }
        queued.add(latest);
        notifyAll();
    }

    synchronized List<Fact> takeFacts() {
        List<Fact> taken = facts.values().stream()
                .flatMap(queued -> queued.stream().reduce((older, newer) -> newer.mergeWith(older)).stream())
                .map(Merged::fact)
                .toList();
        facts.clear();
        return taken;
    }

    /**
     * Splits the commands into batches. A command that replaces the configuration gets its own batch, so that a
     * rollback undoes no other command. Always returns at least one batch, which may be empty.
     */
    static List<List<PendingCommand>> batches(List<PendingCommand> commands) {
        List<List<PendingCommand>> batches = new ArrayList<>();
        for (PendingCommand command : commands) {
            if (batches.isEmpty()
                    || command.isReplace()
                    || batches.getLast().getLast().isReplace()) {
                batches.add(new ArrayList<>());
            }
            batches.getLast().add(command);
        }
        return batches.isEmpty() ? List.of(List.of()) : batches;
    }

    synchronized List<PendingCommand> takeCommands(int limit) {
        List<PendingCommand> taken = new ArrayList<>();
        while (!commands.isEmpty() && taken.size() < limit) {
            taken.add(commands.remove());
        }
        return taken;
    }

    /** Waits until there is work to do. May return early. */
    synchronized void await(long timeoutMs, boolean takesCommands) throws InterruptedException {
        if (!closed && facts.isEmpty() && (!takesCommands || commands.isEmpty())) {
            TimeUnit.MILLISECONDS.timedWait(this, timeoutMs);
        }
    }

    void close() {
        synchronized (this) {
            closed = true;
            notifyAll();
        }
        takeCommands(CAPACITY).forEach(command -> command.fail(closedError()));
    }

    static RefusedException closedError() {
        return new RefusedException(Reason.CLOSED, "the load balancer has been closed");
    }
}
