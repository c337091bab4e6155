// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.NodeNames;
import io.weir.cluster.revision.Author;
import io.weir.cluster.revision.Revision;
import io.weir.cluster.revision.Revision.Header;
import io.weir.cluster.revision.Revision.Origin;
import io.weir.cluster.revision.RevisionFiles;
import io.weir.cluster.revision.RunRecord;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.SharedText;
import io.weir.config.StoredList;
import io.weir.config.keys.PrefixFiles;
import io.weir.model.Desired;
import io.weir.model.Prefixes;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.node.host.PinLock;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StateDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The configuration history on disk, and the revision chosen for startup.
 *
 * @param listDir where to find :allow and :deny files
 * @param optionalHosts host names that need not resolve
 */
public record StoredRevisions(
        RevisionFiles files,
        Optional<Path> listDir,
        Optional<Revision> revision,
        Desired desired,
        Set<String> optionalHosts) {

    private static final Logger LOG = LoggerFactory.getLogger(StoredRevisions.class);

    private static Path directory(Path pinPath) {
        return StateDirectory.file("revisions", pinPath);
    }

    private static RunRecord runRecord(Path pinPath) {
        return new RunRecord(
                StateDirectory.file("running", pinPath),
                RuntimeFile.RUNNING_REVISION.path(pinPath),
                !PinLock.isEmpty(pinPath));
    }

    /** Whether this node has ever stored a configuration revision. */
    public static boolean exist(Path pinPath) {
        return Files.isDirectory(directory(pinPath))
                || !runRecord(pinPath).files().isEmpty();
    }

    /**
     * Finds the configuration revision with which this node starts, without writing anything. If the node has never had
     * a revision, the proxies in its configuration file become the first revision.
     *
     * @throws ConfigException if the node cannot run the revision
     * @throws IllegalStateException if the revision that ran last is missing or cannot be read
     */
    public static StoredRevisions of(Desired local, Optional<Path> file) {
        Path pinPath = local.settings().pinPath();
        return of(local, file, directory(pinPath), runRecord(pinPath), StoredClientLists.of(pinPath));
    }

    static StoredRevisions of(
            Desired local, Optional<Path> file, Path directory, RunRecord record, StoredClientLists savedLists) {
        Optional<Path> listDir =
                file.map(path -> path.toAbsolutePath().normalize().getParent());
        try {
            RevisionFiles files = new RevisionFiles(directory, record);
            List<Header> candidates = files.candidates(System.currentTimeMillis());
            requireNoLoss(files, candidates.stream().findFirst(), directory, record);
            List<ConfigException> errors = new ArrayList<>();
            for (Header header : candidates) {
                try {
                    Revision revision = files.read(header);
                    Desired desired = read(revision, local.settings(), listDir, savedLists.read());
                    return new StoredRevisions(
                            files, listDir, Optional.of(revision), desired, optionalHosts(files, header, desired));
                } catch (ConfigException e) {
                    errors.add(e);
                }
            }
            if (!errors.isEmpty()) {
                throw errors.getFirst();
            }
            if (local.proxies().isEmpty()) {
                return new StoredRevisions(files, listDir, Optional.empty(), local, Set.of());
            }
            Revision plain = firstRevision(local, file);
            Desired desired = read(plain, local.settings(), listDir, Map.of());
            // Embed the access lists without an author or time, so that every node builds the same first revision.
            List<StoredList> stored = StoredList.usedBy(desired).values().stream()
                    .map(StoredList::of)
                    .toList();
            String text = StoredList.embed(plain.text(), stored);
            Revision first = Revision.of(Optional.empty(), plain.header().origin(), 0, List.of(), text);
            RevisionRunner.requireSendable(first);
            return new StoredRevisions(files, listDir, Optional.of(first), desired, Set.of());
        } catch (IOException e) {
            throw new IllegalStateException(
                    "cannot read the revisions in " + directory + " (" + e.getMessage()
                            + "): run it as root or as the node's user",
                    e);
        }
    }

    /** Refuses to start if the latest configuration is lost, rather than silently run an older one. */
    private static void requireNoLoss(RevisionFiles files, Optional<Header> initial, Path directory, RunRecord record) {
        int number = initial.map(Header::number).orElse(0);
        List<Path> damaged = files.unreadableAfter(number);
        Optional<RunRecord.Entry> lost = files.lastEntry()
                .filter(last -> last.number() >= number
                        && files.history().get(last.id()).isEmpty());
        String problem;
        if (lost.isPresent() || (files.lastEntry().isEmpty() && !damaged.isEmpty())) {
            Path needed = lost.map(last -> directory.resolve(last.id())).orElseGet(damaged::getLast);
            problem = needed + (Files.exists(needed) ? " is damaged or of a later version" : " is missing")
                    + ": copy that file";
        } else if (initial.isEmpty()
                && files.lastEntry().isEmpty()
                && !record.files().isEmpty()) {
            problem = directory + " has no revision: copy that directory";
        } else {
            return;
        }
        String toRemove = Stream.concat(damaged.stream(), record.files().stream())
                .map(Path::toString)
                .collect(Collectors.joining(" "));
        throw new IllegalStateException("this node does not start with an older configuration than it had, and "
                + problem + " from a peer or a backup. To start with "
                + (number > 0 ? "revision " + number : "the node's file")
                + " and fetch the rest from the peers, remove " + toRemove);
    }

    private static Set<String> optionalHosts(RevisionFiles files, Header initial, Desired desired) {
        boolean isRollback = files.history()
                .head()
                .filter(head -> files.isOverdue(head, System.currentTimeMillis())
                        ? head.parent().equals(initial.id())
                        : head.equals(initial) && files.history().isRollback(head))
                .filter(_ -> !files.lastRun().equals(Optional.of(initial.id())))
                .isPresent();
        return isRollback
                ? desired.proxies().stream().flatMap(Proxy::hosts).collect(Collectors.toSet())
                : files.lastEntry().map(RunRecord.Entry::unresolved).orElse(Set.of());
    }

    private static Revision firstRevision(Desired local, Optional<Path> file) {
        String text = file.filter(Files::isRegularFile)
                .map(ConfigFile::text)
                .map(SharedText::of)
                .orElseGet(() -> SharedText.of(local));
        String author = file.map(Path::toString).orElseGet(Author::current);
        String node = NodeNames.ofThisHost().orElse("");
        Origin origin = new Origin(author, node, System.currentTimeMillis(), "the first start");
        return Revision.of(Optional.empty(), origin, 0, List.of(), text);
    }

    /** Parses a revision. {@code known} holds the allow and deny lists that are already loaded, by file path. */
    static Desired read(Revision revision, Settings local, Optional<Path> listDir, Map<Path, Prefixes> known) {
        return SharedText.read(revision.text(), "revision " + revision.header().number(), local, listDir, known)
                .runnable();
    }

    public List<String> listWarnings() {
        List<String> warnings = new ArrayList<>();
        StoredList.usedBy(desired).forEach((file, stored) -> {
            try {
                if (SharedText.mayRead(file.toString(), listDir)
                        && Files.exists(file)
                        && !PrefixFiles.read(file).equals(stored)) {
                    warnings.add(file
                            + " differs from the stored list, which is used at startup: 'weir reload' loads the file");
                }
            } catch (IllegalArgumentException e) {
                warnings.add(
                        e.getMessage() + "; 'weir reload' refuses such a file, and the stored list is used at startup");
            }
        });
        return warnings;
    }

    /** Stores the first configuration revision. Call this only after the revision was applied successfully. */
    public void storeFirst(Desired local) {
        try {
            if (revision.isPresent() && files.list().isEmpty()) {
                files.stage(revision.get());
                files.add(revision.get());
                LOG.info("this node has no stored revisions, so the proxies of its file become revision 1");
            } else if (!local.proxies().isEmpty() && !SharedText.isSame(local, desired)) {
                LOG.info(
                        "the proxies and common settings of the node's file are ignored: revision {} overrides them; see 'weir history'",
                        revision.orElseThrow().header().number());
            }
        } catch (IOException e) {
            throw new IllegalStateException(
                    "cannot store the first revision (" + e.getMessage()
                            + "): let this user write to its state directory",
                    e);
        }
    }
}
