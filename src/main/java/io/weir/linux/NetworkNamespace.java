package io.weir.linux;

import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** Runs a task in another network namespace, on a new thread that exits when the task is done. */
public final class NetworkNamespace {

    private NetworkNamespace() {}

    /**
     * @param namespace a file in /run/netns, or /proc/PID/ns/net
     * @param work the task; threads that it starts also run in the namespace
     * @throws KernelException if the namespace cannot be entered
     */
    public static <T> T run(Path namespace, Callable<T> work) throws Exception {
        FutureTask<T> task = new FutureTask<>(() -> {
            Libc.enterNetworkNamespace(namespace.toString());
            return work.call();
        });
        Thread thread =
                Thread.ofPlatform().name("namespace " + namespace.getFileName()).start(task);
        thread.join();
        try {
            return task.get();
        } catch (ExecutionException failure) {
            throw failure.getCause() instanceof Exception cause ? cause : failure;
        }
    }
}
