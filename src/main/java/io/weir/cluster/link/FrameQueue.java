package io.weir.cluster.link;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** A queue of outgoing frames with a limit on their total size in bytes. */
final class FrameQueue {

    /** The estimated memory overhead per frame, in bytes. It keeps empty frames from being queued without limit. */
    private static final int OVERHEAD = 32;

    private final int capacity;
    private final Deque<byte[]> frames = new ArrayDeque<>();
    private int bytes;
    private boolean woken;

    FrameQueue(int capacity) {
        this.capacity = capacity;
    }

    /** Adds a frame and returns whether it fit; never blocks. An empty queue accepts a frame of any size. */
    synchronized boolean offer(byte[] frame) {
        int size = frame.length + OVERHEAD;
        if (bytes > 0 && bytes + size > capacity) {
            return false;
        }
        frames.addLast(frame);
        bytes += size;
        notifyAll();
        return true;
    }

    /** Removes and returns the next frame. Returns empty on a timeout or after {@link #wakeUp}. */
    synchronized Optional<byte[]> take(long millis) throws InterruptedException {
        if (!await(millis)) {
            return Optional.empty();
        }
        byte[] frame = frames.removeFirst();
        bytes -= frame.length + OVERHEAD;
        return Optional.of(frame);
    }

    /** Waits for a frame without removing it. */
    synchronized boolean await(long millis) throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        while (frames.isEmpty() && !woken && deadline - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
        }
        woken = false;
        return !frames.isEmpty();
    }

    synchronized void wakeUp() {
        woken = true;
        notifyAll();
    }

    synchronized void clear() {
        frames.clear();
        bytes = 0;
    }

    synchronized boolean isEmpty() {
        return frames.isEmpty();
    }
}
