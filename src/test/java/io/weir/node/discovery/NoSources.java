// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.engine.loop.Engine;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Creates a {@link Discovery} for tests that do not use target discovery. */
public final class NoSources {

    private NoSources() {}

    public static Discovery of(Engine engine) {
        return new Discovery(
                engine::report,
                _ -> new CompletableFuture<>(),
                Optional.empty(),
                Path.of("/dev/null/none"),
                engine::now,
                Discovery.fileReader());
    }
}
