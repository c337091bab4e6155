package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/** The libc functions that are needed beside libbpf, with their constants (the same on x86-64 and arm64). */
@SuppressWarnings("restricted") // mmap returns an address, which must be reinterpreted as memory
public final class Libc {

    public static final int PROT_READ = 1;
    public static final int PROT_WRITE = 2;

    private static final int MAP_SHARED = 1;
    private static final int MAP_PRIVATE_ANONYMOUS = 0x22;
    private static final int F_DUPFD_CLOEXEC = 1030;
    private static final int O_RDONLY_CLOEXEC = 0x80000;
    private static final int SC_PAGESIZE = 30;
    private static final int AF_INET = 2;
    private static final int SOCK_DGRAM_CLOEXEC = 0x80002;
    private static final int SOL_SOCKET = 1;
    private static final int SO_NETNS_COOKIE = 71;

    private static final NativeFunction CLOSE = NativeFunction.libc("close", JAVA_INT, JAVA_INT);
    private static final NativeFunction OPEN = NativeFunction.libc("open", JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction FCNTL = NativeFunction.libc("fcntl", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction MMAP =
            NativeFunction.libc("mmap", ADDRESS, ADDRESS, JAVA_LONG, JAVA_INT, JAVA_INT, JAVA_INT, JAVA_LONG);
    private static final NativeFunction MUNMAP = NativeFunction.libc("munmap", JAVA_INT, ADDRESS, JAVA_LONG);
    private static final NativeFunction SYSCONF = NativeFunction.libc("sysconf", JAVA_LONG, JAVA_INT);
    private static final NativeFunction SETNS = NativeFunction.libc("setns", JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction SOCKET = NativeFunction.libc("socket", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction SOCKET_OPTION =
            NativeFunction.libc("getsockopt", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, ADDRESS);
    private static final NativeFunction STATFS = NativeFunction.libc("statfs", JAVA_INT, ADDRESS, ADDRESS);

    private Libc() {}

    public static void close(int descriptor) {
        CLOSE.callErrno(descriptor);
    }

    public static int open(String path) {
        try (Arena arena = Arena.ofConfined()) {
            return (int) OPEN.checkErrno("opening " + path, arena.allocateFrom(path), O_RDONLY_CLOEXEC);
        }
    }

    public static int duplicate(int descriptor) {
        return (int) FCNTL.checkErrno("duplicating a descriptor", descriptor, F_DUPFD_CLOEXEC, 0);
    }

    public static long pageSize() {
        return SYSCONF.callErrno(SC_PAGESIZE);
    }

    /** Maps a descriptor into shared memory, which is unmapped when the arena closes. */
    public static MemorySegment map(
            String operation, int descriptor, long offset, long bytes, int protection, Arena arena) {
        MemorySegment address = (MemorySegment)
                MMAP.checkErrno(operation, MemorySegment.NULL, bytes, protection, MAP_SHARED, descriptor, offset);
        return address.reinterpret(bytes, arena, mapped -> MUNMAP.callErrno(mapped, bytes));
    }

    /**
     * Allocates memory without touching its pages; freed when the arena closes. Not by malloc: once that has freed so large
     * a block, it keeps twice as much of all that is freed later (M_MMAP_THRESHOLD in mallopt(3)).
     */
    public static MemorySegment allocate(long bytes, Arena arena) {
        MemorySegment address = (MemorySegment) MMAP.checkErrno(
                "allocating " + bytes + " bytes",
                MemorySegment.NULL,
                bytes,
                PROT_READ | PROT_WRITE,
                MAP_PRIVATE_ANONYMOUS,
                -1,
                0L);
        return address.reinterpret(bytes, arena, mapped -> MUNMAP.callErrno(mapped, bytes));
    }

    /** Moves the calling thread into a network namespace. */
    public static void enterNetworkNamespace(String path) {
        int descriptor = open(path);
        try {
            SETNS.checkErrno("entering the network namespace " + path, descriptor, 0x40000000);
        } finally {
            close(descriptor);
        }
    }

    /** The cookie of the calling thread's network namespace (SO_NETNS_COOKIE, kernel 5.14 or newer). */
    public static long networkNamespaceCookie() {
        int descriptor = (int) SOCKET.checkErrno("opening a socket", AF_INET, SOCK_DGRAM_CLOEXEC, 0);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment cookie = arena.allocate(JAVA_LONG);
            SOCKET_OPTION.checkErrno(
                    "asking for the network namespace",
                    descriptor,
                    SOL_SOCKET,
                    SO_NETNS_COOKIE,
                    cookie,
                    arena.allocateFrom(JAVA_INT, Long.BYTES));
            return cookie.get(JAVA_LONG, 0);
        } finally {
            close(descriptor);
        }
    }

    /** The magic number of the file system that a path is in, or -errno. */
    public static long fileSystem(String path) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment result = arena.allocate(256, 8);
            long error = STATFS.callErrno(arena.allocateFrom(path), result);
            return error < 0 ? error : result.get(JAVA_LONG, 0);
        }
    }

    public static Descriptor socket(String operation, int family, int type, int protocol) {
        return new Descriptor((int) SOCKET.checkErrno(operation, family, type, protocol));
    }
}
