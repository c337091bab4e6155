package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import io.weir.linux.Descriptor;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;

/**
 * An AF_XDP socket that only sends frames filled with zeros. All TX descriptors point to the same buffer, so frames are
 * queued by just advancing the TX ring's producer index. The socket uses copy mode, which works with any driver.
 */
public final class XdpSocket implements AutoCloseable {

    private static final int AF_XDP = 44;
    private static final int SOCK_RAW_CLOEXEC = 0x80003;
    private static final int MSG_DONTWAIT = 0x40;
    private static final int SOL_XDP = 283;

    // Constants from linux/if_xdp.h.
    private static final int XDP_MMAP_OFFSETS = 1;
    private static final int XDP_TX_RING = 3;
    private static final int XDP_UMEM_REG = 4;
    private static final int XDP_UMEM_FILL_RING = 5;
    private static final int XDP_UMEM_COMPLETION_RING = 6;
    private static final int XDP_MAX_TX_SKB_BUDGET = 9;
    private static final short XDP_COPY = 2;
    private static final long TX_RING_PAGE = 0x80000000L;
    private static final long COMPLETION_RING_PAGE = 0x180000000L;

    // The size and field offsets of struct xdp_umem_reg.
    private static final int MEMORY_BYTES = 32;
    private static final int MEMORY_LENGTH = 8;
    private static final int MEMORY_CHUNK = 16;

    // The size and field offsets of struct sockaddr_xdp.
    private static final int ADDRESS_BYTES = 16;
    private static final int ADDRESS_FLAGS = 2;
    private static final int ADDRESS_INTERFACE = 4;

    // The size of struct xdp_mmap_offsets, and the offsets of its TX ring and completion ring members.
    private static final int OFFSETS_BYTES = 128;
    private static final int SENT = 32;
    private static final int COMPLETED = 96;

    // The field offsets of struct xdp_ring_offset.
    static final int PRODUCER = 0;
    static final int CONSUMER = 8;
    static final int DESCRIPTORS = 16;

    // The size and field offsets of struct xdp_desc.
    private static final int DESCRIPTOR_BYTES = 16;
    private static final int DESCRIPTOR_LENGTH = 8;

    /** The maximum number of frames in flight. A veth device drops frames if more than 256 are queued. */
    private static final int RING_ENTRIES = 128;

    private static final int CHUNK_BYTES = 2048;

    private static final VarHandle INT = JAVA_INT.varHandle();

    private static final NativeFunction SOCKET = NativeFunction.libc("socket", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction SETSOCKOPT =
            NativeFunction.libc("setsockopt", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction GETSOCKOPT =
            NativeFunction.libc("getsockopt", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, ADDRESS);
    private static final NativeFunction BIND = NativeFunction.libc("bind", JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction SEND =
            NativeFunction.libc("send", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);

    private final Arena arena = Arena.ofShared();
    private final Descriptor socket =
            new Descriptor((int) SOCKET.checkErrno("opening an AF_XDP socket", AF_XDP, SOCK_RAW_CLOEXEC, 0));
    private final MemorySegment txProducer;
    private final MemorySegment completionProducer;
    private final MemorySegment completionConsumer;
    private int queuedFrames;

    /** Opens a socket on an interface in the calling thread's network namespace. */
    public XdpSocket(int interfaceIndex, int frameBytes) {
        try {
            registerUmem();
            MemorySegment entries = arena.allocateFrom(JAVA_INT, RING_ENTRIES);
            for (int ring : new int[] {XDP_UMEM_FILL_RING, XDP_UMEM_COMPLETION_RING, XDP_TX_RING}) {
                setOption("making a ring", ring, entries);
            }
            // Let one send call transmit more than the default 32 frames. Ignore errors: kernels before 6.17 lack this
            // option, and sending still works there.
            SETSOCKOPT.callErrno(socket.number(), SOL_XDP, XDP_MAX_TX_SKB_BUDGET, entries, Integer.BYTES);
            MemorySegment offsets = arena.allocate(OFFSETS_BYTES, 8);
            GETSOCKOPT.checkErrno(
                    "asking for the rings of an AF_XDP socket",
                    socket.number(),
                    SOL_XDP,
                    XDP_MMAP_OFFSETS,
                    offsets,
                    arena.allocateFrom(JAVA_INT, OFFSETS_BYTES));
            long descriptors = offsets.get(JAVA_LONG, SENT + DESCRIPTORS);
            MemorySegment txRing = map(TX_RING_PAGE, descriptors + (long) RING_ENTRIES * DESCRIPTOR_BYTES);
            for (int i = 0; i < RING_ENTRIES; i++) {
                txRing.set(JAVA_INT, descriptors + (long) i * DESCRIPTOR_BYTES + DESCRIPTOR_LENGTH, frameBytes);
            }
            MemorySegment completionRing = map(
                    COMPLETION_RING_PAGE,
                    offsets.get(JAVA_LONG, COMPLETED + DESCRIPTORS) + (long) RING_ENTRIES * Long.BYTES);
            txProducer = txRing.asSlice(offsets.get(JAVA_LONG, SENT + PRODUCER), Integer.BYTES);
            completionProducer = completionRing.asSlice(offsets.get(JAVA_LONG, COMPLETED + PRODUCER), Integer.BYTES);
            completionConsumer = completionRing.asSlice(offsets.get(JAVA_LONG, COMPLETED + CONSUMER), Integer.BYTES);
            bind(interfaceIndex);
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    private void registerUmem() {
        long page = Libc.pageSize();
        MemorySegment memory = arena.allocate(MEMORY_BYTES, 8);
        memory.set(ADDRESS, 0, arena.allocate(page, page));
        memory.set(JAVA_LONG, MEMORY_LENGTH, page);
        memory.set(JAVA_INT, MEMORY_CHUNK, CHUNK_BYTES);
        setOption("registering memory", XDP_UMEM_REG, memory);
    }

    private void setOption(String operation, int option, MemorySegment value) {
        SETSOCKOPT.checkErrno(
                operation + " for an AF_XDP socket", socket.number(), SOL_XDP, option, value, (int) value.byteSize());
    }

    private MemorySegment map(long page, long bytes) {
        return Libc.map(
                "mapping a ring of an AF_XDP socket",
                socket.number(),
                page,
                bytes,
                Libc.PROT_READ | Libc.PROT_WRITE,
                arena);
    }

    private void bind(int interfaceIndex) {
        MemorySegment address = arena.allocate(ADDRESS_BYTES, 8);
        address.set(JAVA_SHORT, 0, (short) AF_XDP);
        address.set(JAVA_SHORT, ADDRESS_FLAGS, XDP_COPY);
        address.set(JAVA_INT, ADDRESS_INTERFACE, interfaceIndex);
        BIND.checkErrno(
                "binding an AF_XDP socket to interface " + interfaceIndex, socket.number(), address, ADDRESS_BYTES);
    }

    /** Queues up to {@code frames} frames in the TX ring and starts sending. Returns how many fit into the ring. */
    public int send(int frames) {
        int count = Math.min(frames, RING_ENTRIES - inFlight());
        queuedFrames += count;
        INT.setRelease(txProducer, 0L, queuedFrames);
        long result = SEND.callErrno(socket.number(), MemorySegment.NULL, 0L, MSG_DONTWAIT);
        // Ignore EAGAIN, EBUSY and ENOBUFS. They only mean that some frames are left for the next call.
        if (result < 0 && result != -Errno.EAGAIN && result != -Errno.EBUSY && result != -Errno.ENOBUFS) {
            throw new KernelException("sending from an AF_XDP socket", (int) result);
        }
        return count;
    }

    /** Empties the completion ring, and returns the number of queued frames that the kernel has not completed yet. */
    public int inFlight() {
        int completedFrames = (int) INT.getAcquire(completionProducer, 0L);
        INT.setRelease(completionConsumer, 0L, completedFrames);
        return queuedFrames - completedFrames;
    }

    @Override
    public void close() {
        socket.close();
        arena.close();
    }
}
