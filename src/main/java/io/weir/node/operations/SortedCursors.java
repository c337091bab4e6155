package io.weir.node.operations;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.Cursor;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;

/**
 * Sorts cursors with little heap memory. A cursor is a connection's sort key: its client, VIP and protocol. Small
 * batches are sorted, stored in native memory, and merged by {@link #take}. Add all cursors before taking any. Not
 * thread-safe.
 *
 * <p>When the capacity is reached, only the half of the cursors that sort first is kept. The caller gets the dropped
 * cursors by scanning the flow table again.
 */
final class SortedCursors implements AutoCloseable {

    /** The number of cursors that are sorted in one batch (a run). A batch fits in a CPU core's cache. */
    private static final int RUN = 2048;

    /** The size of a stored cursor: family, address and port for both client and VIP, plus the protocol. */
    private static final int BYTES = 2 * (1 + 16 + 2) + 1;

    private static final IpAddress.Family[] FAMILIES = IpAddress.Family.values();
    private static final Protocol[] PROTOCOLS = Protocol.values();

    private final int capacity;
    private final List<Cursor> unsorted = new ArrayList<>();
    private Arena arena = Arena.ofShared();
    private Queue<Run> runs = new PriorityQueue<>();
    private int size;

    /**
     * The last cursor that was kept when this collection overflowed; empty if it has never overflowed. Cursors that
     * sort after it were dropped, so {@link #add} must drop such cursors too.
     */
    private Optional<Cursor> bound = Optional.empty();

    /** A sorted batch of cursors. {@code head} is the smallest; {@code rest} has the others as bytes. */
    private record Run(Cursor head, ByteBuffer rest) implements Comparable<Run> {
        @Override
        public int compareTo(Run other) {
            return head.compareTo(other.head);
        }
    }

    /** @param capacity the maximum number of cursors; at least 2 */
    SortedCursors(int capacity) {
        this.capacity = capacity;
    }

    /** Returns false if {@link #add} would drop the cursor. */
    boolean mayKeep(Cursor cursor) {
        return bound.isEmpty() || cursor.compareTo(bound.get()) < 0;
    }

    void add(Cursor cursor) {
        if (size == capacity) {
            dropLargerHalf();
        }
        if (mayKeep(cursor)) {
            append(cursor);
        }
    }

    private void append(Cursor cursor) {
        unsorted.add(cursor);
        size++;
        if (unsorted.size() == RUN) {
            endRun();
        }
    }

    private void dropLargerHalf() {
        endRun();
        Queue<Run> all = runs;
        try (Arena _ = arena) {
            arena = Arena.ofShared();
            runs = new PriorityQueue<>();
            size = 0;
            while (size < capacity / 2) {
                bound = Optional.of(takeFrom(all));
                append(bound.get());
            }
        }
    }

    private void endRun() {
        if (!unsorted.isEmpty()) {
            unsorted.sort(null);
            ByteBuffer bytes = arena.allocate((long) unsorted.size() * BYTES).asByteBuffer();
            for (Cursor cursor : unsorted) {
                write(bytes, cursor.client());
                write(bytes, cursor.vip());
                bytes.put((byte) cursor.protocol().ordinal());
            }
            unsorted.clear();
            runs.add(run(bytes.flip()));
        }
    }

    boolean isEmpty() {
        return size == 0;
    }

    boolean isComplete() {
        return bound.isEmpty();
    }

    /** Removes and returns the smallest cursor. */
    Cursor take() {
        endRun();
        size--;
        return takeFrom(runs);
    }

    private static Cursor takeFrom(Queue<Run> runs) {
        Run first = runs.remove();
        if (first.rest().hasRemaining()) {
            runs.add(run(first.rest()));
        }
        return first.head();
    }

    private static Run run(ByteBuffer bytes) {
        return new Run(new Cursor(peer(bytes), peer(bytes), PROTOCOLS[bytes.get()]), bytes);
    }

    private static void write(ByteBuffer bytes, Flow.Peer peer) {
        IpAddress address = peer.address();
        bytes.put((byte) address.family().ordinal())
                .putLong(address.high())
                .putLong(address.low())
                .putShort((short) peer.port());
    }

    private static Flow.Peer peer(ByteBuffer bytes) {
        IpAddress address = new IpAddress(FAMILIES[bytes.get()], bytes.getLong(), bytes.getLong());
        return new Flow.Peer(address, Short.toUnsignedInt(bytes.getShort()));
    }

    @Override
    public void close() {
        arena.close();
    }
}
