package io.weir.dataplane.maps;

import io.weir.linux.bpf.BpfProgram;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/** A program that is loaded on a thread of its own. The kernel verifies on the caller's processor, and several programs at once. */
final class Verification implements AutoCloseable {

    private final CompletableFuture<BpfProgram> loaded;

    /** A new thread has the capabilities of the caller's, which one of a pool may not have. */
    Verification(Supplier<BpfProgram> load) {
        this.loaded = CompletableFuture.supplyAsync(
                load, Thread.ofPlatform().name("weir-verify").daemon()::start);
    }

    /** Waits for the program, and throws what loading threw. */
    BpfProgram program() {
        try {
            return loaded.join();
        } catch (CompletionException failed) {
            throw failed.getCause() instanceof RuntimeException cause ? cause : failed;
        }
    }

    /** Waits too: the thread uses the descriptors of maps, which are closed next. */
    @Override
    public void close() {
        if (loaded.handle((_, failed) -> failed == null).join()) {
            program().close();
        }
    }
}
