package io.weir.node.host;

import io.weir.dataplane.abi.AbiCheck;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.KernelTypes;
import io.weir.model.Interrupts;
import java.lang.invoke.MethodHandles;
import java.util.concurrent.CountDownLatch;
import org.slf4j.LoggerFactory;

/** Initializes libbpf and the BTF layouts on a background thread, while the main thread parses the configuration. */
public final class WarmUp {

    private final CountDownLatch libbpfLinked = new CountDownLatch(1);
    private final Thread thread =
            Thread.ofPlatform().name("weir-warm-up").daemon().unstarted(this::run);

    public void start() {
        if (thread.getState() == Thread.State.NEW) {
            thread.start();
        }
    }

    /**
     * Waits until libbpf and the BTF layouts are initialized. Call this before any native call: the classes for native
     * calls depend on each other, so two threads that initialize them could deadlock.
     */
    public void await() {
        if (thread.isAlive()) {
            LoggerFactory.getILoggerFactory(); // use the waiting time to start logging
            Interrupts.await(libbpfLinked::await);
        }
    }

    private void run() {
        try {
            initialize(BpfObject.class, BpfMap.class, AbiCheck.class);
        } finally {
            libbpfLinked.countDown();
        }
        initialize(KernelTypes.class); // not needed until the main thread has created the maps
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
