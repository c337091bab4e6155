// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.local;

import io.weir.cli.CommandFailure;
import io.weir.cli.Configuration;
import io.weir.cli.ExitCode;
import io.weir.config.ConfigException;
import io.weir.config.StoredList;
import io.weir.model.Desired;
import io.weir.node.peers.StoredRevisions;
import io.weir.node.reload.NodeFile;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The configuration that a node would serve after its next start, for {@code weir check} and {@code weir doctor}. */
final class NextStart {

    private NextStart() {}

    /**
     * @param own the content of the node's configuration file
     * @throws ConfigException if the stored revision cannot run
     * @throws CommandFailure if the stored revision is missing or damaged
     */
    static Configuration of(Configuration own, Path file) {
        Desired desired = own.desired();
        if (desired.settings().revisions()) {
            return StoredRevisions.exist(desired.settings().pinPath()) ? withRevision(own, file) : own;
        }
        return Files.isRegularFile(file) && !StoredList.usedBy(desired).isEmpty()
                ? own.with(desired, NodeFile.atStart(file).listWarnings(), List.of())
                : own;
    }

    private static Configuration withRevision(Configuration own, Path file) {
        try {
            StoredRevisions stored = StoredRevisions.of(own.desired(), Optional.of(file));
            List<String> notes = stored.revision().stream()
                    .map(revision ->
                            "the node starts with revision " + revision.header().number() + ", which was checked")
                    .toList();
            return own.with(stored.desired(), stored.listWarnings(), notes);
        } catch (IllegalStateException unusable) {
            if (!(unusable.getCause() instanceof AccessDeniedException)) {
                throw new CommandFailure(ExitCode.USAGE, String.valueOf(unusable.getMessage()), unusable);
            }
            return own.with(own.desired(), List.of("only the file was checked: " + unusable.getMessage()), List.of());
        }
    }
}
