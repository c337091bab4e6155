// SPDX-License-Identifier: Apache-2.0
package io.weir.node.reload;

import io.weir.cluster.revision.Author;
import io.weir.config.SharedText;
import io.weir.engine.RefusedException;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.node.peers.ListUpdate;
import io.weir.node.peers.RevisionService;
import io.weir.node.reload.ConfigSource.Wanted;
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
 * Merges a node's configuration file with the current revision (the cluster-wide configuration). If revisions are
 * enabled, a reload takes only the node-specific settings and the allow and deny lists from the file. Everything else
 * comes from the revision.
 */
public final class OwnFile implements UnaryOperator<Wanted> {

    private static final Logger LOG = LoggerFactory.getLogger(OwnFile.class);

    private static final int ATTEMPTS = 4;

    /** A reload attempt that is refused faster than this probably collided with another reload, so it is retried. */
    private static final long COLLISION_NS = TimeUnit.SECONDS.toNanos(5);

    private final RevisionService revisions;
    private final Consumer<Desired> installer;
    private volatile Desired known;

    /** @param known the content of the configuration file when the node started */
    public OwnFile(RevisionService revisions, Consumer<Desired> installer, Desired known) {
        this.revisions = revisions;
        this.installer = installer;
        this.known = known;
    }

    /** @throws io.weir.config.ConfigException if the file's proxies or cluster-wide settings were edited */
    @Override
    public Wanted apply(Wanted read) {
        Desired file = read.desired();
        if (!file.settings().revisions()) {
            return read; // disabling revisions needs a restart, so the caller will refuse this reload
        }
        ListUpdate lists = revisions.readLists();
        Desired whole = revisions.completed(file, lists);
        if (hasSharedEdits(file, known, whole)) {
            String message =
                    "with :revisions true, a reload changes no proxy and no common setting: make that change with 'weir edit', and undo it in this file";
            throw read.file().wrong(Map.of("proxies", message));
        }
        return new Wanted(read.file(), whole, Optional.of(_ -> install(file, lists)));
    }

    private void install(Desired file, ListUpdate lists) {
        installer.accept(file);
        try {
            replaceLists(lists);
        } catch (RuntimeException refused) {
            installer.accept(known);
            throw refused;
        }
        known = file;
        lists.ignored().forEach(LOG::warn);
    }

    /**
     * Whether the operator has edited the cluster-wide part of the file. That part counts as unedited if it matches the
     * file's previous version ({@code previous}), the running configuration ({@code running}) or an empty one.
     */
    static boolean hasSharedEdits(Desired file, Desired known, Desired served) {
        return Stream.of(known, served, new Desired(List.of(), Settings.DEFAULT))
                .noneMatch(other -> SharedText.isSame(file, other));
    }

    private void replaceLists(ListUpdate lists) {
        for (int attempt = 1; !lists.changed().isEmpty(); attempt++) {
            long began = System.nanoTime();
            try {
                // A revision from an older Weir version lacks the allow and deny lists, so a rollback could not restore
                // them. The first call changes no list, but saves the current lists in a revision.
                Author.as("weir reload", () -> revisions.replaceLists(ListUpdate.NONE));
                Author.as("weir reload", () -> revisions.replaceLists(lists));
                return;
            } catch (RefusedException refused) {
                if (attempt == ATTEMPTS || System.nanoTime() - began > COLLISION_NS) {
                    throw refused;
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(
                        ThreadLocalRandom.current().nextLong(100, 1000)));
            }
        }
    }
}
