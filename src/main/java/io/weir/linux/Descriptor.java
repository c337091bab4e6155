package io.weir.linux;

import java.util.concurrent.atomic.AtomicInteger;

/** An open file descriptor. Closing it twice is safe. */
public final class Descriptor implements AutoCloseable {

    private final AtomicInteger number;

    public Descriptor(int number) {
        this.number = new AtomicInteger(number);
    }

    public int number() {
        int open = number.get();
        if (open < 0) {
            throw new IllegalStateException("the descriptor is closed");
        }
        return open;
    }

    @Override
    public void close() {
        int open = number.getAndSet(-1);
        if (open >= 0) {
            Libc.CLOSE.callErrno(open);
        }
    }
}
