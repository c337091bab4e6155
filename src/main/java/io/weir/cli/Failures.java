package io.weir.cli;

import io.weir.config.ConfigException;
import io.weir.config.ErrorRanking;
import io.weir.engine.DataplaneException;
import io.weir.engine.RefusedException;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.LibbpfLibrary;
import java.util.function.Supplier;

/** Turns the exceptions of other packages into a {@link CommandFailure} with the right exit code. */
public final class Failures {

    private Failures() {}

    public static <T> T ofConfig(Supplier<T> work) {
        try {
            return work.get();
        } catch (ConfigException e) {
            throw new CommandFailure(ExitCode.USAGE, e.lines(), ErrorRanking.of(e));
        }
    }

    public static <T> T of(Supplier<T> work) {
        try {
            return ofConfig(work);
        } catch (DataplaneException e) {
            throw new CommandFailure(exitCode(e.errno()), String.valueOf(e.getMessage()), e);
        } catch (KernelException e) {
            throw new CommandFailure(exitCode(e.errno()), String.valueOf(e.getMessage()), e);
        } catch (RefusedException e) {
            throw new CommandFailure(exitCode(e), String.valueOf(e.getMessage()), e);
        } catch (IllegalStateException e) {
            throw CommandFailure.failed(String.valueOf(e.getMessage()), e);
        } catch (LinkageError e) {
            of(LibbpfLibrary::load); // if libbpf cannot be loaded, this call throws a clearer error
            throw e;
        }
    }

    /** Picks the exit code. systemd restarts Weir after FAILED, but not after USAGE. */
    public static int exitCode(RefusedException refused) {
        return switch (refused.reason()) {
            case UNRESOLVED_NAME, UNKNOWN_INTERFACE, NOT_NOW, BUSY, CLOSED -> ExitCode.FAILED;
            default -> ExitCode.USAGE;
        };
    }

    private static int exitCode(int errno) {
        return errno == Errno.EPERM || Errno.of(errno).category() == Errno.Category.UNSUPPORTED
                ? ExitCode.UNSUPPORTED
                : ExitCode.FAILED;
    }
}
