package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;

/** Sends messages to a service manager as sd_notify(3) does. Java has no datagrams for Unix sockets. */
public final class NotifySocket {

    private static final int AF_UNIX = 1;
    private static final int SOCK_DGRAM_CLOEXEC = 0x80002;
    private static final int MSG_NOSIGNAL = 0x4000;
    private static final int MSG_DONTWAIT = 0x40;

    /** Of struct sockaddr_un: the family, then the path. */
    private static final int FAMILY_BYTES = 2;

    private static final int PATH_BYTES = 108;

    private static final NativeFunction SOCKET = NativeFunction.libc("socket", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction SEND =
            NativeFunction.libc("sendto", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT, ADDRESS, JAVA_INT);

    private NotifySocket() {}

    /**
     * Sends one message. Waits while the receiver's queue is full.
     *
     * @param path of the socket; one that begins with {@code @} is not in the file system
     * @throws KernelException if nobody takes it
     */
    public static void send(String path, String message) {
        transmit(path, message, MSG_NOSIGNAL);
    }

    /** As {@link #send}, but fails with EAGAIN if the receiver's queue is full. */
    public static void offer(String path, String message) {
        transmit(path, message, MSG_NOSIGNAL | MSG_DONTWAIT);
    }

    private static void transmit(String path, String message, int flags) {
        byte[] name = path.getBytes(StandardCharsets.UTF_8);
        if (name.length >= PATH_BYTES) {
            throw new KernelException("sending to " + path + ", whose name is too long", Errno.EINVAL);
        }
        int socket = (int) SOCKET.checkErrno("opening a socket", AF_UNIX, SOCK_DGRAM_CLOEXEC, 0);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment address = arena.allocate(FAMILY_BYTES + PATH_BYTES, 2);
            address.set(JAVA_SHORT, 0, (short) AF_UNIX);
            MemorySegment.copy(name, 0, address, JAVA_BYTE, FAMILY_BYTES, name.length);
            if (path.startsWith("@")) {
                address.set(JAVA_BYTE, FAMILY_BYTES, (byte) 0);
            }
            byte[] text = message.getBytes(StandardCharsets.UTF_8);
            SEND.checkErrno(
                    "sending to " + path,
                    socket,
                    arena.allocateFrom(JAVA_BYTE, text),
                    (long) text.length,
                    flags,
                    address,
                    FAMILY_BYTES + name.length);
        } finally {
            Libc.close(socket);
        }
    }
}
