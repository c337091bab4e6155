// SPDX-License-Identifier: Apache-2.0
package io.weir.testing;

import io.weir.cli.PinnedNode;
import io.weir.cli.local.LocalServices;
import io.weir.linux.NetworkNamespace;
import java.nio.file.Path;
import java.util.function.Function;

/**
 * Runs the code behind the commands that take {@code --pin-path} in the test's own process. This saves the start of a
 * JVM when a test only polls, prepares or cleans up.
 */
public final class DirectCommands {

    private DirectCommands() {}

    /** Runs a command in the node's network namespace, and returns its result. */
    public static <T> T run(Path namespace, Path pins, Function<PinnedNode, T> command) {
        try {
            return NetworkNamespace.run(namespace, () -> command.apply(new LocalServices().pinned(pins)));
        } catch (RuntimeException failed) {
            throw failed;
        } catch (Exception failed) {
            throw new IllegalStateException(failed);
        }
    }
}
