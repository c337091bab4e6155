package io.weir.dataplane.maps;

import io.weir.linux.bpf.BpfProgram;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/**
 * Loads a BPF program on a separate thread. The kernel's verifier runs on the thread that loads a program, so separate
 * threads let several programs be verified in parallel.
 */
final class Verification implements AutoCloseable {

    private final CompletableFuture<BpfProgram> loaded;

    /** Starts a new thread, which inherits the caller's Linux capabilities. A pooled thread may lack them. */
    Verification(Supplier<BpfProgram> load) {
        this.loaded = CompletableFuture.supplyAsync(
                load, Thread.ofPlatform().name("weir-verify").daemon()::start);
    }

    /** Waits until the program is loaded, and rethrows any exception from loading it. */
    BpfProgram program() {
        try {
            return loaded.join();
        } catch (CompletionException failed) {
            throw failed.getCause() instanceof RuntimeException cause ? cause : failed;
        }
    }

    /** Waits for the loading thread, because that thread uses map descriptors that the caller closes next. */
    @Override
    public void close() {
        if (loaded.handle((_, failed) -> failed == null).join()) {
            program().close();
        }
    }
}
