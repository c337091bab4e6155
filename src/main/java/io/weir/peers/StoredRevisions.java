// SPDX-License-Identifier: Apache-2.0
package io.weir.peers;

import io.weir.cluster.NodeNames;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.SharedText;
import io.weir.host.StateDirectory;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.revision.Author;
import io.weir.revision.Revision;
import io.weir.revision.Revision.Header;
import io.weir.revision.Revision.Origin;
import io.weir.revision.RevisionFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a node with revisions starts with.
 *
 * @param lists the directory of the node's file
 * @param revision empty if neither the disk nor the file has proxies
 */
public record StoredRevisions(RevisionFiles files, Optional<Path> lists, Optional<Revision> revision, Desired desired) {

    private static final Logger LOG = LoggerFactory.getLogger(StoredRevisions.class);

    /**
     * Finds the newest revision that this node can run. Without any, the file's proxies are the first one. Nothing is written.
     *
     * @throws ConfigException if it can run none
     */
    public static StoredRevisions of(Desired own, Optional<Path> file) {
        Path directory = StateDirectory.file("revisions", own.settings().pinPath());
        Optional<Path> lists =
                file.map(path -> path.toAbsolutePath().normalize().getParent());
        try {
            RevisionFiles files = new RevisionFiles(directory);
            List<ConfigException> refusals = new ArrayList<>();
            for (Header header : files.candidates(System.currentTimeMillis())) {
                try {
                    Revision revision = files.read(header);
                    return new StoredRevisions(
                            files, lists, Optional.of(revision), read(revision, own.settings(), lists));
                } catch (ConfigException unusable) {
                    refusals.add(unusable);
                }
            }
            if (!refusals.isEmpty()) {
                throw refusals.getFirst();
            }
            if (!files.unreadable().isEmpty()) {
                throw new IllegalStateException(
                        "the revisions in " + directory
                                + " are damaged, or of a later version: upgrade weir, or move that directory away to begin with the node's file and its peers");
            }
            Optional<Revision> first =
                    Optional.of(own).filter(_ -> !own.proxies().isEmpty()).map(_ -> first(own, file));
            return new StoredRevisions(
                    files,
                    lists,
                    first,
                    first.map(revision -> read(revision, own.settings(), lists)).orElse(own));
        } catch (IOException unreadable) {
            throw new IllegalStateException(
                    "cannot read the revisions in " + directory + " (" + unreadable.getMessage()
                            + "): run it as root or as the node's user",
                    unreadable);
        }
    }

    private static Revision first(Desired own, Optional<Path> file) {
        String text = file.filter(Files::isRegularFile)
                .map(ConfigFile::text)
                .map(SharedText::of)
                .orElseGet(() -> SharedText.of(own));
        Origin origin = new Origin(
                file.map(Path::toString).orElseGet(Author::present),
                NodeNames.ofThisHost().orElse(""),
                System.currentTimeMillis(),
                "the first start");
        return Revision.of(Optional.empty(), origin, 0, List.of(), text);
    }

    static Desired read(Revision revision, Settings own, Optional<Path> lists) {
        return SharedText.read(revision.text(), "revision " + revision.header().number(), own, lists)
                .runnable();
    }

    /** Stores a first revision. That waits until the node runs it, so that a file with which it cannot start can be corrected. */
    void keep(Desired own) {
        try {
            if (revision.isPresent() && files.list().isEmpty()) {
                files.add(revision.get());
            } else if (!own.proxies().isEmpty() && !SharedText.isSame(own, desired)) {
                LOG.info(
                        "the proxies and common settings of the node's file are not used: revision {} has others, see 'weir history'",
                        revision.orElseThrow().header().number());
            }
        } catch (IOException full) {
            throw new IllegalStateException(
                    "cannot store the first revision (" + full.getMessage()
                            + "): let this user write to its state directory",
                    full);
        }
    }
}
