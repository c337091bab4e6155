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
 * The stored version ("revision") of the configuration that a node starts with, if {@code :revisions} is enabled.
 *
 * @param lists the configuration file's directory, where :allow and :deny files are looked up
 * @param revision the revision to start with; empty if none is stored and the configuration file has no proxies
 * @param optionalHosts the host names that may fail to resolve without preventing startup
 */
public record StoredRevisions(
        RevisionFiles files,
        Optional<Path> lists,
        Optional<Revision> revision,
        Desired desired,
        Set<String> optionalHosts) {

    private static final Logger LOG = LoggerFactory.getLogger(StoredRevisions.class);

    private static Path directory(Path pinPath) {
        return StateDirectory.file("revisions", pinPath);
    }

    private static RunRecord record(Path pinPath) {
        return new RunRecord(
                StateDirectory.file("running", pinPath),
                RuntimeFile.RUNNING_REVISION.path(pinPath),
                !PinLock.isEmpty(pinPath));
    }

    /** Whether the node has ever stored a revision. If so, the proxies in its configuration file are ignored. */
    public static boolean exist(Path pinPath) {
        return Files.isDirectory(directory(pinPath)) || !record(pinPath).files().isEmpty();
    }

    /**
     * Finds the configuration revision with which this node starts, without writing anything. If the node has never had
     * a revision, the proxies in its configuration file become the first revision.
     *
     * @throws ConfigException if the node cannot run the revision
     * @throws IllegalStateException if the revision that ran last is missing or cannot be read
     */
    public static StoredRevisions of(Desired own, Optional<Path> file) {
        Path pinPath = own.settings().pinPath();
        return of(own, file, directory(pinPath), record(pinPath), StoredClientLists.of(pinPath));
    }

    static StoredRevisions of(
            Desired own, Optional<Path> file, Path directory, RunRecord record, StoredClientLists kept) {
        Optional<Path> lists =
                file.map(path -> path.toAbsolutePath().normalize().getParent());
        try {
            RevisionFiles files = new RevisionFiles(directory, record);
            List<Header> candidates = files.candidates(System.currentTimeMillis());
            requireNoLoss(files, candidates.stream().findFirst(), directory, record);
            List<ConfigException> refusals = new ArrayList<>();
            for (Header header : candidates) {
                try {
                    Revision revision = files.read(header);
                    Desired desired = read(revision, own.settings(), lists, kept.read());
                    return new StoredRevisions(
                            files, lists, Optional.of(revision), desired, optionalHosts(files, header, desired));
                } catch (ConfigException unusable) {
                    refusals.add(unusable);
                }
            }
            if (!refusals.isEmpty()) {
                throw refusals.getFirst();
            }
            if (own.proxies().isEmpty()) {
                return new StoredRevisions(files, lists, Optional.empty(), own, Set.of());
            }
            Revision plain = first(own, file);
            Desired desired = read(plain, own.settings(), lists, Map.of());
            // Embed the allow and deny lists. A list normally names the node that read its file. Omit that name here,
            // because each node builds this first revision by itself, and the results must be identical.
            List<StoredList> stored = StoredList.usedBy(desired).values().stream()
                    .map(StoredList::of)
                    .toList();
            String text = StoredList.attach(plain.text(), stored);
            Revision first = Revision.of(Optional.empty(), plain.header().origin(), 0, List.of(), text);
            RevisionRunner.requireSendable(first);
            return new StoredRevisions(files, lists, Optional.of(first), desired, Set.of());
        } catch (IOException unreadable) {
            throw new IllegalStateException(
                    "cannot read the revisions in " + directory + " (" + unreadable.getMessage()
                            + "): run it as root or as the node's user",
                    unreadable);
        }
    }

    /**
     * Throws if the revision that the node last ran is missing or damaged. The node would otherwise start with an
     * outdated configuration. If the last revision was not recorded, the newest revision file is checked instead.
     */
    private static void requireNoLoss(RevisionFiles files, Optional<Header> start, Path directory, RunRecord record) {
        int number = start.map(Header::number).orElse(0);
        List<Path> damaged = files.unreadableAfter(number);
        Optional<RunRecord.Entry> lost = files.last()
                .filter(last -> last.number() >= number
                        && files.history().get(last.id()).isEmpty());
        String problem;
        if (lost.isPresent() || (files.last().isEmpty() && !damaged.isEmpty())) {
            Path needed = lost.map(last -> directory.resolve(last.id())).orElseGet(damaged::getLast);
            problem = needed + (Files.exists(needed) ? " is damaged or of a later version" : " is missing")
                    + ": copy that file";
        } else if (start.isEmpty() && files.last().isEmpty() && !record.files().isEmpty()) {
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

    private static Set<String> optionalHosts(RevisionFiles files, Header start, Desired desired) {
        boolean isRollback = files.history()
                .head()
                .filter(head -> files.isOverdue(head, System.currentTimeMillis())
                        ? head.parent().equals(start.id())
                        : head.equals(start) && files.history().isRollback(head))
                .filter(_ -> !files.lastRun().equals(Optional.of(start.id())))
                .isPresent();
        return isRollback
                ? desired.proxies().stream().flatMap(Proxy::hosts).collect(Collectors.toSet())
                : files.last().map(RunRecord.Entry::unresolved).orElse(Set.of());
    }

    private static Revision first(Desired own, Optional<Path> file) {
        String text = file.filter(Files::isRegularFile)
                .map(ConfigFile::text)
                .map(SharedText::of)
                .orElseGet(() -> SharedText.of(own));
        String author = file.map(Path::toString).orElseGet(Author::current);
        String node = NodeNames.ofThisHost().orElse("");
        Origin origin = new Origin(author, node, System.currentTimeMillis(), "the first start");
        return Revision.of(Optional.empty(), origin, 0, List.of(), text);
    }

    /** Parses a revision. {@code known} holds the allow and deny lists that are already loaded, by file path. */
    static Desired read(Revision revision, Settings own, Optional<Path> lists, Map<Path, Prefixes> known) {
        return SharedText.read(revision.text(), "revision " + revision.header().number(), own, lists, known)
                .runnable();
    }

    public List<String> listWarnings() {
        List<String> warnings = new ArrayList<>();
        StoredList.usedBy(desired).forEach((file, stored) -> {
            try {
                if (SharedText.mayRead(file.toString(), lists)
                        && Files.exists(file)
                        && !PrefixFiles.read(file).equals(stored)) {
                    warnings.add(file
                            + " differs from the stored list, which is used at startup: 'weir reload' loads the file");
                }
            } catch (IllegalArgumentException invalid) {
                warnings.add(invalid.getMessage()
                        + "; 'weir reload' refuses such a file, and the stored list is used at startup");
            }
        });
        return warnings;
    }

    /** Stores the first configuration revision. Call this only after the revision was applied successfully. */
    public void storeFirst(Desired own) {
        try {
            if (revision.isPresent() && files.list().isEmpty()) {
                files.stage(revision.get());
                files.add(revision.get());
                LOG.info("this node has no stored revisions, so the proxies of its file become revision 1");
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
