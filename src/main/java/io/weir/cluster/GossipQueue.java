package io.weir.cluster;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands received gossip to a separate thread, because the receiving thread also answers pings and must not block. If
 * the queue is full, the message is dropped and counted.
 */
final class GossipQueue implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(GossipQueue.class);
    private static final int CAPACITY = 8192;

    private final BlockingQueue<byte[]> waiting = new ArrayBlockingQueue<>(CAPACITY);
    private final AtomicLong lost = new AtomicLong();
    private final Thread thread;
    private volatile Consumer<byte[]> consumer = _ -> {};

    GossipQueue() {
        this.thread = Thread.ofVirtual().name("weir-gossip").start(this::run);
    }

    void consumer(Consumer<byte[]> receiver) {
        consumer = receiver;
    }

    void offer(byte[] gossip) {
        if (!waiting.offer(gossip)) {
            lost.incrementAndGet();
        }
    }

    long lost() {
        return lost.get();
    }

    private void run() {
        try {
            while (!Thread.currentThread().isInterrupted()) {
                byte[] gossip = waiting.take();
                try {
                    consumer.accept(gossip);
                } catch (RuntimeException bug) {
                    LOG.error("cluster: failed to handle a gossip message", bug);
                }
            }
        } catch (InterruptedException ended) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
