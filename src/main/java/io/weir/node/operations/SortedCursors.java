package io.weir.node.operations;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.Cursor;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;

/**
 * Sorts connection keys in an off-heap buffer. Add all keys first, then read them with {@link #take}. If the buffer
 * fills up, only the smallest keys are kept. Not thread-safe.
 */
final class SortedCursors implements AutoCloseable {

    /**
     * How many cursors are sorted in one batch. The constraints are:
     * <ul>
     * <li>{@link #sort} needs a power of two, at most 2^14.
     * <li>A batch should fit in the CPU cache.
     * <li>A batch should exceed 128 KiB. malloc then uses mmap, so freed memory returns to the kernel.
     * </ul>
     */
    private static final int RUN_SIZE = 4096;

    /** A stored cursor takes 5 longs: 2 for the client's address, 2 for the VIP, and 1 for the other fields. */
    private static final int WORDS = 5;

    /** The buffer shrinks when less than 1/32 of its entries remain to be read. */
    private static final int SHRINK_FACTOR = 32;

    private static final IpAddress.Family[] FAMILIES = IpAddress.Family.values();
    private static final Protocol[] PROTOCOLS = Protocol.values();

    private final int capacity;
    private final List<Cursor> unsorted = new ArrayList<>();
    private Arena arena = Arena.ofShared();
    private Queue<Run> runs = new PriorityQueue<>();
    private int size;
    /** The number of cursors in memory, including those that {@link #take} has already returned. */
    private int stored;

    /** Once memory is full, only cursors below this bound are kept. */
    private Optional<Cursor> upperBound = Optional.empty();

    /**
     * A sorted batch of cursors.
     *
     * @param head the smallest cursor
     * @param prefix the first bits of the sort key of {@code head}, for fast comparisons
     * @param rest the remaining cursors, packed into longs
     */
    private record Run(Cursor head, long prefix, LongBuffer rest) implements Comparable<Run> {
        @Override
        public int compareTo(Run other) {
            return prefix == other.prefix ? head.compareTo(other.head) : Long.compare(prefix, other.prefix);
        }
    }

    /** @param capacity the maximum number of cursors; at least 2 */
    SortedCursors(int capacity) {
        this.capacity = capacity;
    }

    boolean mayKeep(Cursor cursor) {
        return upperBound.isEmpty() || cursor.compareTo(upperBound.get()) < 0;
    }

    void add(Cursor cursor) {
        if (size == capacity) {
            upperBound = Optional.of(keepSmallest(capacity / 2));
        }
        if (mayKeep(cursor)) {
            append(cursor);
        }
    }

    private void append(Cursor cursor) {
        unsorted.add(cursor);
        size++;
        stored++;
        if (unsorted.size() == RUN_SIZE) {
            endRun();
        }
    }

    /** Keeps only the {@code count} smallest cursors (at least 1), and returns the largest of them. */
    private Cursor keepSmallest(int count) {
        endRun();
        Queue<Run> oldRuns = runs;
        try (Arena _ = arena) {
            arena = Arena.ofShared();
            runs = new PriorityQueue<>();
            size = 0;
            stored = 0;
            Cursor last;
            do {
                last = takeFrom(oldRuns);
                append(last);
            } while (size < count);
            return last;
        }
    }

    private void endRun() {
        if (!unsorted.isEmpty()) {
            Cursor[] sorted = sort(unsorted);
            long[] words = new long[sorted.length * WORDS];
            for (int i = 0; i < sorted.length; i++) {
                write(words, i * WORDS, sorted[i]);
            }
            unsorted.clear();
            runs.add(readRun(arena.allocateFrom(ValueLayout.JAVA_LONG, words)
                    .asByteBuffer()
                    .order(ByteOrder.nativeOrder())
                    .asLongBuffer()));
        }
    }

    private static Cursor[] sort(List<Cursor> batch) {
        // Longs sort faster than objects, so first sort the cursors roughly as longs. Each long holds the leading bits
        // of a cursor's key, followed by the cursor's index.
        long[] order = new long[batch.size()];
        for (int i = 0; i < order.length; i++) {
            order[i] = prefix(batch.get(i).client()) * RUN_SIZE + i;
        }
        Arrays.sort(order);
        Cursor[] sorted = new Cursor[order.length];
        for (int i = 0; i < order.length; i++) {
            sorted[i] = batch.get((int) (order[i] & (RUN_SIZE - 1)));
        }
        // The array is now almost in order, so the exact sort has little left to do.
        Arrays.sort(sorted);
        return sorted;
    }

    /** Shortens a client's address and port to a 49-bit sort key. Different IPv6 clients may get the same key. */
    private static long prefix(Flow.Peer client) {
        IpAddress address = client.address();
        return address.family() == IpAddress.Family.V4
                ? address.low() << 16 | client.port()
                : 1L << 48 | address.high() >>> 16;
    }

    boolean isEmpty() {
        return size == 0;
    }

    boolean isComplete() {
        return upperBound.isEmpty();
    }

    Cursor take() {
        if (size < stored / SHRINK_FACTOR) {
            keepSmallest(size);
        }
        endRun();
        size--;
        return takeFrom(runs);
    }

    private static Cursor takeFrom(Queue<Run> runs) {
        Run first = runs.remove();
        if (first.rest().hasRemaining()) {
            runs.add(readRun(first.rest()));
        }
        return first.head();
    }

    private static void write(long[] words, int offset, Cursor cursor) {
        words[offset] = (long) cursor.protocol().ordinal() << 48
                | familyAndPort(cursor.client()) << 24
                | familyAndPort(cursor.vip());
        words[offset + 1] = cursor.client().address().high();
        words[offset + 2] = cursor.client().address().low();
        words[offset + 3] = cursor.vip().address().high();
        words[offset + 4] = cursor.vip().address().low();
    }

    private static long familyAndPort(Flow.Peer peer) {
        return peer.address().family().ordinal() << 16 | peer.port();
    }

    private static Run readRun(LongBuffer words) {
        long first = words.get();
        Cursor head = new Cursor(peer(first >>> 24, words), peer(first, words), PROTOCOLS[(int) (first >>> 48)]);
        return new Run(head, prefix(head.client()), words);
    }

    private static Flow.Peer peer(long familyAndPort, LongBuffer words) {
        IpAddress address = new IpAddress(FAMILIES[(byte) (familyAndPort >>> 16)], words.get(), words.get());
        return new Flow.Peer(address, (char) familyAndPort);
    }

    @Override
    public void close() {
        arena.close();
    }
}
