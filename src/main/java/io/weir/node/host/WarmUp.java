package io.weir.node.host;

import io.weir.dataplane.abi.AbiCheck;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import java.lang.invoke.MethodHandles;
import java.util.List;
import org.slf4j.LoggerFactory;

/** Prepares what every node needs on another processor, while the command line and the file are read: the log, libbpf and the ABI. */
public final class WarmUp {

    private final Thread thread =
            Thread.ofPlatform().name("weir-warm-up").daemon().unstarted(WarmUp::run);

    /** Does nothing the second time. */
    public void begin() {
        if (thread.getState() == Thread.State.NEW) {
            thread.start();
        }
    }

    /** Must come before the first logger is made: one that is made meanwhile is a substitute, of which SLF4J warns. */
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
