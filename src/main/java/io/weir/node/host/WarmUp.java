package io.weir.node.host;

import io.weir.dataplane.abi.AbiCheck;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.KernelTypes;
import io.weir.model.Interrupts;
import java.lang.invoke.MethodHandles;
import java.util.List;
import org.slf4j.LoggerFactory;

/** Initializes logging, libbpf and the BTF layouts on another thread, while the configuration is parsed. */
public final class WarmUp {

    private final Thread thread =
            Thread.ofPlatform().name("weir-warm-up").daemon().unstarted(WarmUp::run);

    public void start() {
        if (thread.getState() == Thread.State.NEW) {
            thread.start();
        }
    }

    /**
     * Waits for the warm-up thread, which also initializes logging. Call this before creating a logger, or SLF4J may
     * warn that it is still initializing.
     */
    public void await() {
        if (thread.isAlive()) {
            LoggerFactory.getILoggerFactory(); // initialize logging here while the warm-up thread is busy
        }
        Interrupts.await(thread::join);
    }

    private static void run() {
        try {
            for (Class<?> type : List.of(BpfObject.class, BpfMap.class, KernelTypes.class, AbiCheck.class)) {
                MethodHandles.lookup().ensureInitialized(type);
            }
        } catch (IllegalAccessException impossible) {
            throw new AssertionError(impossible);
        } catch (LinkageError ignored) {
            // Ignore the error, such as a missing libbpf. The main thread will get the same error and report it.
        }
        LoggerFactory.getILoggerFactory();
    }
}
