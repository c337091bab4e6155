package io.weir.linux;

import java.util.concurrent.atomic.AtomicInteger;

/** An open file descriptor. Closing it twice is safe. */
public final class Descriptor implements AutoCloseable {

    private final AtomicInteger number;

    public Descriptor(int number) {
        this.number = new AtomicInteger(number);
    }

    public int number() {
        int fd = number.get();
        if (fd < 0) {
            throw new IllegalStateException("the descriptor is closed");
        }
        return fd;
    }

    @Override
    public void close() {
        int fd = number.getAndSet(-1);
        if (fd >= 0) {
            Libc.CLOSE.callErrno(fd);
        }
    }
}
