package io.weir.linux;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * Sends sd_notify(3) messages to systemd. It uses libc, because Java does not support Unix datagram sockets. Sending
 * throws a {@link KernelException} if there is no receiver.
 */
public final class NotifySocket {

    private static final int AF_UNIX = 1;
    private static final int MSG_NOSIGNAL = 0x4000;

    private static final int FAMILY_BYTES = 2;

    private static final int PATH_BYTES = 108;

    private NotifySocket() {}

    /** Sends one message, and blocks if the receiver's queue is full. A path like "@name" is an abstract socket. */
    public static void send(String path, String message) {
        transmit(path, message, MSG_NOSIGNAL);
    }

    /** Sends one message without blocking. Fails with EAGAIN if the receiver's queue is full. */
    public static void offer(String path, String message) {
        transmit(path, message, MSG_NOSIGNAL | Libc.MSG_DONTWAIT);
    }

    private static void transmit(String path, String message, int flags) {
        byte[] name = path.getBytes(StandardCharsets.UTF_8);
        if (name.length >= PATH_BYTES) {
            throw new KernelException("sending to " + path + ", whose name is too long", Errno.EINVAL);
        }
        ByteBuffer address = ByteBuffer.allocate(FAMILY_BYTES + name.length).order(ByteOrder.nativeOrder());
        address.putShort((short) AF_UNIX).put(name);
        if (path.startsWith("@")) {
            address.put(FAMILY_BYTES, (byte) 0);
        }
        try (Descriptor socket = Libc.socket("opening a socket", AF_UNIX, Libc.SOCK_DGRAM_CLOEXEC, 0)) {
            Libc.send("sending to " + path, socket, message.getBytes(StandardCharsets.UTF_8), flags, address.array());
        }
    }
}
