package io.weir.node.host;

import io.weir.dataplane.abi.Abi;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.KernelTypes;
import io.weir.model.Interrupts;
import java.lang.invoke.MethodHandles;
import java.security.SecureRandom;
import java.util.TimeZone;
import java.util.concurrent.CompletableFuture;
import org.slf4j.LoggerFactory;

/** Shortens a node's start by initializing libbpf and other slow classes on background threads. */
public final class WarmUp {

    private final Thread thread = newThread(WarmUp::linkLibbpf);

    public void start() {
        if (thread.getState() == Thread.State.NEW) {
            thread.start();
        }
    }

    /**
     * Waits until libbpf is initialized. Call this before any native call: the classes for native calls depend on each
     * other, so two threads that initialize them could deadlock.
     */
    public void await() {
        if (thread.isAlive()) {
            // Use the waiting time for work that makes no native calls.
            initialize(Abi.class);
            LoggerFactory.getILoggerFactory();
            Interrupts.await(thread::join);
        }
    }

    /**
     * Prepares what a node needs after it has created its maps, and then runs the task. Call this just before the node
     * starts, so that another CPU does this work while the kernel zeroes the maps.
     */
    public static CompletableFuture<Void> duringMapCreation(Runnable task) {
        linkLibbpf(); // in case start() was not called; see await() for the risk of a deadlock
        return CompletableFuture.runAsync(
                () -> {
                    initialize(KernelTypes.class);
                    new SecureRandom().nextLong(); // the flow table needs a hash key
                    TimeZone.getDefault(); // the log needs the local time
                    task.run();
                },
                work -> newThread(work).start());
    }

    private static void linkLibbpf() {
        initialize(BpfObject.class, BpfMap.class);
    }

    private static Thread newThread(Runnable work) {
        return Thread.ofPlatform().name("weir-warm-up").daemon().unstarted(work);
    }

    private static void initialize(Class<?>... types) {
        try {
            for (Class<?> type : types) {
                MethodHandles.lookup().ensureInitialized(type);
            }
        } catch (IllegalAccessException impossible) {
            throw new AssertionError(impossible);
        } catch (LinkageError ignored) {
            // Ignore the error, such as a missing libbpf. The main thread will get the same error and report it.
        }
    }
}
