package io.weir.dataplane.maps;

import io.weir.linux.bpf.BpfProgram;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/**
 * Loads a program on its own thread. The kernel's verifier runs on the calling thread, so this verifies several
 * programs in parallel.
 */
final class Verification implements AutoCloseable {

    private final CompletableFuture<BpfProgram> loaded;

    /** Uses a new thread, because it inherits the caller's capabilities and a pooled thread may lack them. */
    Verification(Supplier<BpfProgram> load) {
        this.loaded = CompletableFuture.supplyAsync(
                load, Thread.ofPlatform().name("weir-verify").daemon()::start);
    }

    /** Waits for the program, and rethrows any exception from loading it. */
    BpfProgram program() {
        try {
            return loaded.join();
        } catch (CompletionException failed) {
            throw failed.getCause() instanceof RuntimeException cause ? cause : failed;
        }
    }

    /** Waits for the thread first, because it uses map descriptors that are closed next. */
    @Override
    public void close() {
        if (loaded.handle((_, failed) -> failed == null).join()) {
            program().close();
        }
    }
}
