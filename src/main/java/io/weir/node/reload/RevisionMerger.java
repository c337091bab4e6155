// SPDX-License-Identifier: Apache-2.0
package io.weir.node.reload;

import io.weir.cluster.revision.Author;
import io.weir.config.SharedText;
import io.weir.engine.RefusedException;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.node.peers.ListUpdate;
import io.weir.node.peers.RevisionService;
import io.weir.node.reload.ConfigSource.Proposal;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Merges a node's configuration file with the cluster's configuration. The file supplies only local settings and access
 * lists.
 */
public final class RevisionMerger implements UnaryOperator<Proposal> {

    private static final Logger LOG = LoggerFactory.getLogger(RevisionMerger.class);

    private static final int MAX_ATTEMPTS = 4;

    /**
     * Retry an access list update only if it failed faster than this. A fast failure usually means that another reload
     * was running. A slow failure means that a peer timed out.
     */
    private static final long COLLISION_NS = TimeUnit.SECONDS.toNanos(5);

    private final RevisionService revisions;
    private final Consumer<Desired> installer;
    private volatile Desired previous;

    /** @param previous the content of the configuration file when the node started */
    public RevisionMerger(RevisionService revisions, Consumer<Desired> installer, Desired previous) {
        this.revisions = revisions;
        this.installer = installer;
        this.previous = previous;
    }

    /**
     * @throws io.weir.config.ConfigException if the file's proxies or cluster-wide settings were edited; with {@code
     *     :revisions true}, a reload cannot change them
     */
    @Override
    public Proposal apply(Proposal proposal) {
        Desired file = proposal.desired();
        if (!file.settings().revisions()) {
            return proposal; // disabling revisions needs a restart, so the caller will refuse this reload
        }
        ListUpdate lists = revisions.readLists();
        Desired merged = revisions.withRevision(file, lists);
        if (hasSharedEdits(file, previous, merged)) {
            String message =
                    "with :revisions true, a reload changes no proxy and no common setting: make that change with 'weir edit', and undo it in this file";
            throw proposal.file().wrong(Map.of("proxies", message));
        }
        return new Proposal(proposal.file(), merged, Optional.of(_ -> install(file, lists)));
    }

    private void install(Desired file, ListUpdate lists) {
        installer.accept(file);
        try {
            replaceLists(lists);
        } catch (RuntimeException e) {
            installer.accept(previous);
            throw e;
        }
        previous = file;
        lists.warnings().forEach(LOG::warn);
    }

    /**
     * Whether the operator has edited the cluster-wide settings in the local file. To count as an edit, the settings
     * must differ from the file's previous version, from the running configuration and from the defaults.
     */
    static boolean hasSharedEdits(Desired file, Desired previous, Desired running) {
        return Stream.of(previous, running, new Desired(List.of(), Settings.DEFAULT))
                .noneMatch(other -> SharedText.isSame(file, other));
    }

    private void replaceLists(ListUpdate lists) {
        for (int attempt = 1; !lists.changed().isEmpty(); attempt++) {
            long startNanos = System.nanoTime();
            try {
                // Older Weir versions did not store access lists in their revisions. So store the current lists before
                // changing them, or a rollback could not restore them.
                Author.as("weir reload", () -> revisions.replaceLists(ListUpdate.NONE));
                Author.as("weir reload", () -> revisions.replaceLists(lists));
                return;
            } catch (RefusedException e) {
                if (attempt == MAX_ATTEMPTS || System.nanoTime() - startNanos > COLLISION_NS) {
                    throw e;
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(
                        ThreadLocalRandom.current().nextLong(100, 1000)));
            }
        }
    }
}
