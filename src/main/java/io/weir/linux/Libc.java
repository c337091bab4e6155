package io.weir.linux;

import static io.weir.linux.NativeFunction.libc;
import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/** Wrappers for libc functions, and their constants. The constants are the same on x86-64 and arm64. */
@SuppressWarnings("restricted") // for calling MemorySegment.reinterpret() on the result of mmap
public final class Libc {

    public static final int PROT_READ = 1;
    public static final int PROT_WRITE = 2;
    public static final int AF_INET = 2;
    public static final int AF_INET6 = 10;
    public static final int SOCK_DGRAM_CLOEXEC = 0x80002;
    public static final int SOCK_RAW_CLOEXEC = 0x80003;
    public static final int SOL_SOCKET = 1;
    public static final int MSG_DONTWAIT = 0x40;
    public static final int POLLIN = 1;

    private static final int MAP_SHARED = 1;
    private static final int MAP_PRIVATE_ANONYMOUS = 0x22;
    private static final int F_DUPFD_CLOEXEC = 1030;
    private static final int O_RDONLY_CLOEXEC = 0x80000;
    private static final int SC_PAGESIZE = 30;
    private static final int CLONE_NEWNET = 0x40000000;
    private static final int SIGHUP = 1;
    private static final int TIMEX_BYTES = 208;
    private static final int TIME_ERROR = 5;
    private static final int SO_NETNS_COOKIE = 71;

    static final NativeFunction CLOSE = libc("close", JAVA_INT, JAVA_INT);
    private static final NativeFunction OPEN = libc("open", JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction FCNTL = libc("fcntl", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction MMAP =
            libc("mmap", ADDRESS, ADDRESS, JAVA_LONG, JAVA_INT, JAVA_INT, JAVA_INT, JAVA_LONG);
    private static final NativeFunction MUNMAP = libc("munmap", JAVA_INT, ADDRESS, JAVA_LONG);
    private static final NativeFunction SYSCONF = libc("sysconf", JAVA_LONG, JAVA_INT);
    private static final NativeFunction SETNS = libc("setns", JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction SOCKET = libc("socket", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction GETSOCKOPT =
            libc("getsockopt", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, ADDRESS);
    private static final NativeFunction STATFS = libc("statfs", JAVA_INT, ADDRESS, ADDRESS);

    private static final NativeFunction BIND = libc("bind", JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction SEND =
            libc("sendto", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction KILL = libc("kill", JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction ADJTIMEX = libc("adjtimex", JAVA_INT, ADDRESS);

    public static final NativeFunction POLL = libc("poll", JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);
    public static final NativeFunction SETSOCKOPT =
            libc("setsockopt", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT);

    private Libc() {}

    public static int duplicate(int descriptor) {
        return (int) FCNTL.checkErrno("duplicating a descriptor", descriptor, F_DUPFD_CLOEXEC, 0);
    }

    public static long pageSize() {
        return SYSCONF.callErrno(SC_PAGESIZE);
    }

    /** Calls mmap(2) with MAP_SHARED. The memory is unmapped when the arena closes. */
    public static MemorySegment map(
            String operation, int descriptor, long offset, long bytes, int protection, Arena arena) {
        return mmap(operation, bytes, protection, MAP_SHARED, descriptor, offset, arena);
    }

    /**
     * Allocates memory without touching its pages. Closing the arena returns the memory to the kernel. This uses mmap,
     * because malloc may keep even large blocks after they are freed (see M_MMAP_THRESHOLD in mallopt(3)).
     */
    public static MemorySegment allocate(long bytes, Arena arena) {
        return mmap(
                "allocating " + bytes + " bytes", bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE_ANONYMOUS, -1, 0, arena);
    }

    private static MemorySegment mmap(
            String operation, long bytes, int protection, int flags, int descriptor, long offset, Arena arena) {
        MemorySegment address = (MemorySegment)
                MMAP.checkErrno(operation, MemorySegment.NULL, bytes, protection, flags, descriptor, offset);
        return address.reinterpret(bytes, arena, mapped -> MUNMAP.callErrno(mapped, bytes));
    }

    /** Moves only the calling thread into a network namespace, with setns(2). */
    public static void enterNetworkNamespace(String path) {
        try (Descriptor file = new Descriptor((int) OPEN.checkErrno("opening " + path, path, O_RDONLY_CLOEXEC))) {
            SETNS.checkErrno("entering the network namespace " + path, file.number(), CLONE_NEWNET);
        }
    }

    /** Identifies the calling thread's network namespace until the next boot. Needs Linux 5.14 or newer. */
    public static long networkNamespaceCookie() {
        try (Descriptor socket = socket("opening a socket", AF_INET, SOCK_DGRAM_CLOEXEC, 0)) {
            MemorySegment cookie = NativeFunction.struct(Long.BYTES);
            MemorySegment size = NativeFunction.ints(Long.BYTES);
            GETSOCKOPT.checkErrno(
                    "querying the network namespace", socket.number(), SOL_SOCKET, SO_NETNS_COOKIE, cookie, size);
            return cookie.get(JAVA_LONG, 0);
        }
    }

    /** The magic number of the file system that a path is in, or -errno. */
    public static long fileSystemType(String path) {
        MemorySegment result = NativeFunction.struct(256);
        long error = STATFS.callErrno(path, result);
        return error < 0 ? error : result.get(JAVA_LONG, 0);
    }

    public static Descriptor socket(String operation, int family, int type, int protocol) {
        return new Descriptor((int) SOCKET.checkErrno(operation, family, type, protocol));
    }

    public static int family(byte[] address) {
        return address.length == 4 ? AF_INET : AF_INET6;
    }

    /** Calls bind(2). {@code address} holds the bytes of a struct sockaddr. */
    public static void bind(String operation, Descriptor socket, byte[] address) {
        BIND.checkErrno(operation, socket.number(), MemorySegment.ofArray(address), address.length);
    }

    /** Sends a datagram. {@code to} is a struct sockaddr, or empty for the socket's default destination. */
    public static void send(String operation, Descriptor socket, byte[] data, int flags, byte[] to) {
        MemorySegment address = to.length == 0 ? MemorySegment.NULL : MemorySegment.ofArray(to);
        MemorySegment bytes = MemorySegment.ofArray(data);
        SEND.checkErrno(operation, socket.number(), bytes, bytes.byteSize(), flags, address, to.length);
    }

    /** @throws KernelException if the process does not exist, or this user may not signal it */
    public static void sendSighup(long pid) {
        KILL.checkErrno("sending SIGHUP to process " + pid, (int) pid, SIGHUP);
    }

    /** Asks adjtimex(2) whether a service such as NTP synchronizes the clock. The call changes nothing. */
    public static boolean isClockSynchronised() {
        return (int) ADJTIMEX.checkErrno("reading the clock's state", NativeFunction.struct(TIMEX_BYTES)) != TIME_ERROR;
    }
}
