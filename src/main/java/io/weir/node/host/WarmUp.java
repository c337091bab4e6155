package io.weir.node.host;

import io.weir.dataplane.abi.AbiCheck;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import java.lang.invoke.MethodHandles;
import java.util.List;
import org.slf4j.LoggerFactory;

/** Initializes logging, libbpf and the ABI on another thread, while the command line and the file are parsed. */
public final class WarmUp {

    private final Thread thread =
            Thread.ofPlatform().name("weir-warm-up").daemon().unstarted(WarmUp::run);

    /** Starts the thread, unless it was already started. */
    public void begin() {
        if (thread.getState() == Thread.State.NEW) {
            thread.start();
        }
    }

    /** Call this before creating the first logger, or SLF4J may return a substitute logger and warn about it. */
    public void await() {
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static void run() {
        LoggerFactory.getILoggerFactory();
        try {
            for (Class<?> needed : List.of(BpfObject.class, BpfMap.class, AbiCheck.class)) {
                MethodHandles.lookup().ensureInitialized(needed);
            }
        } catch (IllegalAccessException impossible) {
            throw new AssertionError(impossible);
        }
    }
}
