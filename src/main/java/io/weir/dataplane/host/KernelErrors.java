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

    public static <T> T translate(Supplier<T> task) {
        try {
            return task.get();
        } catch (KernelException cause) {
            throw translate(cause);
        }
    }

    public static void run(Runnable task) {
        try {
            task.run();
        } catch (KernelException cause) {
            throw translate(cause);
        }
    }

    public static DataplaneException translate(KernelException cause) {
        return translate(KernelRequirements.ofThisHost(), cause);
    }

    static DataplaneException translate(KernelRequirements requirements, KernelException cause) {
        Optional<String> unmet = requirements.explain(cause);
        if (unmet.isPresent()) {
            return new DataplaneException(unmet.get() + "; " + cause.getMessage(), Errno.EOPNOTSUPP, cause);
        }
        String advice = cause.category() == Errno.Category.NO_MEMORY ? "; lower :max-connections" : "";
        return new DataplaneException(cause.getMessage() + advice, cause.errno(), cause);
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
