package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.Libc;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.util.function.Consumer;

/**
 * Reads a BPF ring buffer through shared memory. Not thread-safe. For the layout, see the kernel's
 * Documentation/bpf/ringbuf.rst.
 */
public final class RingBuffer implements AutoCloseable {

    private static final int BUSY = 1 << 31;
    private static final int DISCARDED = 1 << 30;
    private static final int HEADER_BYTES = 8;

    private static final VarHandle LENGTH = JAVA_INT.varHandle();
    private static final VarHandle POSITION = JAVA_LONG.varHandle();

    private final Arena arena = Arena.ofShared();
    private final MemorySegment consumer;
    private final MemorySegment producer;
    private final MemorySegment data;
    private final long mask;

    public RingBuffer(BpfMap map) {
        long page = Libc.pageSize();
        long bytes = map.info().maxEntries();
        String operation = "mapping " + map + " into memory";
        this.consumer = Libc.map(operation, map.descriptor(), 0, page, Libc.PROT_READ | Libc.PROT_WRITE, arena);
        this.producer = Libc.map(operation, map.descriptor(), page, page + 2 * bytes, Libc.PROT_READ, arena);
        this.data = producer.asSlice(page);
        this.mask = bytes - 1;
    }

    /**
     * Passes up to {@code limit} available records to the callback, and returns their number. A record's memory is
     * valid only during the call.
     */
    public int consume(Consumer<MemorySegment> callback, int limit) {
        long position = (long) POSITION.getAcquire(consumer, 0L);
        int count = 0;
        while (count < limit && position < (long) POSITION.getAcquire(producer, 0L)) {
            long start = position & mask;
            int header = (int) LENGTH.getAcquire(data, start);
            if ((header & BUSY) != 0) {
                break;
            }
            int length = header & ~(BUSY | DISCARDED);
            position += (length + HEADER_BYTES + 7L) / 8 * 8;
            try {
                if ((header & DISCARDED) == 0) {
                    count++;
                    callback.accept(data.asSlice(start + HEADER_BYTES, length).asReadOnly());
                }
            } finally {
                POSITION.setRelease(consumer, 0L, position); // advance even if the callback threw
            }
        }
        return count;
    }

    @Override
    public void close() {
        arena.close();
    }
}
