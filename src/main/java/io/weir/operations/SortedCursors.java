package io.weir.operations;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.Cursor;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Finds the smallest of many cursors and sorts them, in 40 bytes each outside the Java heap. It keeps all that fit its
 * capacity, and at least half as many if more are added. For one thread at a time.
 */
final class SortedCursors implements AutoCloseable {

    /** A cursor is a key of unsigned words, which compare as the cursors do. */
    private static final int WORDS = 5;

    /** Memory is allocated for so many keys at a time. */
    private static final int CHUNK_BITS = 12;

    private static final int CHUNK = 1 << CHUNK_BITS;
    private static final IpAddress.Family[] FAMILIES = IpAddress.Family.values();
    private static final Protocol[] PROTOCOLS = Protocol.values();

    private final int capacity;
    private final Arena arena = Arena.ofShared();
    private final List<MemorySegment> chunks = new ArrayList<>();
    private final ByteBuffer bytes = ByteBuffer.allocate(WORDS * Long.BYTES);
    private final long[] key = new long[WORDS];
    private final long[] other = new long[WORDS];
    private final long[] pivot = new long[WORDS];

    /** Unless complete: the largest key that is kept. */
    private final long[] bound = new long[WORDS];

    private int size;
    private boolean complete = true;

    /** @param capacity at least 2 */
    SortedCursors(int capacity) {
        this.capacity = capacity;
    }

    void add(Cursor cursor) {
        if (size == capacity) {
            sort();
            size = capacity / 2;
            read(size - 1, bound);
            complete = false;
        }
        bytes.clear();
        put(cursor.client());
        put(cursor.vip());
        bytes.put((byte) cursor.protocol().ordinal());
        for (int word = 0; word < WORDS; word++) {
            key[word] = bytes.getLong(word * Long.BYTES);
        }
        if (complete || Arrays.compareUnsigned(key, bound) < 0) {
            if (size == chunks.size() * CHUNK) {
                chunks.add(arena.allocate(JAVA_LONG, CHUNK * WORDS));
            }
            write(size++, key);
        }
    }

    private void put(Flow.Peer peer) {
        IpAddress address = peer.address();
        bytes.put((byte) address.family().ordinal())
                .putLong(address.high())
                .putLong(address.low())
                .putShort((short) peer.port());
    }

    int size() {
        return size;
    }

    /** Whether all that were added are kept. */
    boolean isComplete() {
        return complete;
    }

    Cursor get(int index) {
        read(index, key);
        bytes.clear();
        for (long word : key) {
            bytes.putLong(word);
        }
        bytes.flip();
        return new Cursor(peer(), peer(), PROTOCOLS[bytes.get()]);
    }

    private Flow.Peer peer() {
        IpAddress address = new IpAddress(FAMILIES[bytes.get()], bytes.getLong(), bytes.getLong());
        return new Flow.Peer(address, Short.toUnsignedInt(bytes.getShort()));
    }

    void sort() {
        sort(0, size - 1);
    }

    /** Quicksort, because the JDK sorts only on the heap. No client can choose bad pivots: the table's order is a secret. */
    private void sort(int first, int last) {
        if (first >= last) {
            return;
        }
        read((first + last) >>> 1, pivot);
        int left = first;
        int right = last;
        while (left <= right) {
            while (compareWithPivot(left) < 0) {
                left++;
            }
            while (compareWithPivot(right) > 0) {
                right--;
            }
            if (left <= right) {
                read(left, key);
                read(right, other);
                write(left++, other);
                write(right--, key);
            }
        }
        sort(first, right);
        sort(left, last);
    }

    private int compareWithPivot(int index) {
        MemorySegment chunk = chunks.get(index >>> CHUNK_BITS);
        for (int word = 0; word < WORDS; word++) {
            long stored = chunk.getAtIndex(JAVA_LONG, start(index) + word);
            if (stored != pivot[word]) {
                return Long.compareUnsigned(stored, pivot[word]);
            }
        }
        return 0;
    }

    private void read(int index, long[] to) {
        MemorySegment chunk = chunks.get(index >>> CHUNK_BITS);
        for (int word = 0; word < WORDS; word++) {
            to[word] = chunk.getAtIndex(JAVA_LONG, start(index) + word);
        }
    }

    private void write(int index, long[] from) {
        MemorySegment chunk = chunks.get(index >>> CHUNK_BITS);
        for (int word = 0; word < WORDS; word++) {
            chunk.setAtIndex(JAVA_LONG, start(index) + word, from[word]);
        }
    }

    private static long start(int index) {
        return (long) (index & (CHUNK - 1)) * WORDS;
    }

    @Override
    public void close() {
        arena.close();
    }
}
