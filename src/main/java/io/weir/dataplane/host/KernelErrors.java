package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import java.util.function.Supplier;

/** Converts errors of the kernel to those of the engine's port. */
public final class KernelErrors {

    private KernelErrors() {}

    /** @throws DataplaneException if the work throws a {@link KernelException}; with its errno and what to do */
    public static <T> T translate(Supplier<T> work) {
        try {
            return work.get();
        } catch (KernelException refused) {
            throw translate(refused);
        }
    }

    public static DataplaneException translate(KernelException refused) {
        return translate(KernelRequirements.ofThisHost(), refused);
    }

    static DataplaneException translate(KernelRequirements needs, KernelException refused) {
        return needs.unmet(refused)
                .map(unmet -> new DataplaneException(unmet + "; " + refused.getMessage(), Errno.EOPNOTSUPP, refused))
                .orElseGet(() -> {
                    String advice = refused.category() == Errno.Category.NO_MEMORY ? "; lower :max-connections" : "";
                    return new DataplaneException(refused.getMessage() + advice, refused.errno(), refused);
                });
    }
}
