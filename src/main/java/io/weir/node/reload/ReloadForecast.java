// SPDX-License-Identifier: Apache-2.0
package io.weir.node.reload;

import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.node.host.PinLock;
import io.weir.node.peers.StoredRevisions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Predicts whether the running node would refuse to reload a valid configuration file, and why. */
public final class ReloadForecast {

    private static final Logger LOG = LoggerFactory.getLogger(ReloadForecast.class);

    private ReloadForecast() {}

    /**
     * Predicts which edits in this file a reload would refuse. Returns an empty list if it cannot tell.
     *
     * @param isReplacement true if the file is a draft that will replace the node's own file. The node can then also be
     *     found by the draft's {@code :pin-path}
     */
    public static List<String> refusals(Path file, boolean isReplacement) {
        try {
            if (!Files.isRegularFile(file)) {
                return List.of(); // the file may be a pipe, which cannot be read a second time
            }
            var node = isReplacement ? NodeRecord.find(file) : NodeRecord.findRunning(file, Optional.empty());
            if (node.isEmpty() || PinLock.holderPid(node.get().pinPath()).isEmpty()) {
                return List.of();
            }
            Desired edited = NodeFile.read(file).desired();
            Supplier<Desired> active =
                    () -> StoredRevisions.of(edited, Optional.of(file)).desired();
            return refusals(ReloadRecord.of(node.get().pinPath()), edited, active);
        } catch (ConfigException | IllegalStateException e) {
            LOG.debug("cannot determine whether a reload would accept {}", file, e);
            return List.of();
        }
    }

    /**
     * Returns the reasons why a reload would refuse the edited configuration.
     *
     * @param active supplies the configuration revision that is currently active
     */
    static List<String> refusals(Path record, Desired edited, Supplier<Desired> active) {
        Desired running = ConfigFile.loadWritten(ReloadRecord.configuration(record));
        List<String> refusals = new ArrayList<>();
        Reload.restartChanges(running.settings(), edited.settings())
                .forEach(change -> refusals.add(change.line() + " needs a restart"));
        Path savedFile = ReloadRecord.nodeFile(record);
        if (running.settings().revisions()
                && edited.settings().revisions()
                && Files.exists(savedFile)
                && RevisionMerger.hasSharedEdits(edited, ConfigFile.loadWritten(savedFile), active.get())) {
            refusals.add(
                    "its proxies or shared settings were edited, and with :revisions true a restart ignores them too: make that change with 'weir edit', and undo it in this file");
        }
        return refusals;
    }
}
