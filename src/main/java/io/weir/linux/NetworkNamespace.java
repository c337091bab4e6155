package io.weir.linux;

import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Runs a task in another network namespace, on a new thread that exits when the task is done. */
public final class NetworkNamespace {

    private NetworkNamespace() {}

    /**
     * @param namespace a file in /run/netns, or /proc/PID/ns/net
     * @param work the task; threads that it starts also run in the namespace
     * @throws KernelException if the namespace cannot be entered
     * @throws Exception if the task throws it
     */
    public static <T> T run(Path namespace, Callable<T> work) throws Exception {
        CompletableFuture<T> result = new CompletableFuture<>();
        Thread thread = Thread.ofPlatform()
                .name("namespace " + namespace.getFileName())
                .start(() -> {
                    try {
                        Libc.enterNetworkNamespace(namespace.toString());
                        result.complete(work.call());
                    } catch (Throwable t) {
                        result.completeExceptionally(t);
                    }
                });
        thread.join();
        try {
            return result.join();
        } catch (CompletionException failed) {
            if (failed.getCause() instanceof Exception cause) {
                throw cause;
            }
            throw failed;
        }
    }
}
