package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Supplier;

/** Converts a {@link KernelException} to the engine's {@link DataplaneException}, and adds advice. */
public final class KernelErrors {

    private KernelErrors() {}

    public static <T> T translate(Supplier<T> work) {
        try {
            return work.get();
        } catch (KernelException refused) {
            throw translate(refused);
        }
    }

    public static void run(Runnable work) {
        try {
            work.run();
        } catch (KernelException refused) {
            throw translate(refused);
        }
    }

    public static DataplaneException translate(KernelException refused) {
        return translate(KernelRequirements.ofThisHost(), refused);
    }

    static DataplaneException translate(KernelRequirements requirements, KernelException refused) {
        Optional<String> unmet = requirements.unmet(refused);
        if (unmet.isPresent()) {
            return new DataplaneException(unmet.get() + "; " + refused.getMessage(), Errno.EOPNOTSUPP, refused);
        }
        String advice = refused.category() == Errno.Category.NO_MEMORY ? "; lower :max-connections" : "";
        return new DataplaneException(refused.getMessage() + advice, refused.errno(), refused);
    }

    interface FileOperation {
        void run() throws IOException;
    }

    static void io(String failure, FileOperation operation) {
        try {
            operation.run();
        } catch (IOException cause) {
            throw new DataplaneException(failure + ": " + cause.getMessage(), 0, cause);
        }
    }
}
