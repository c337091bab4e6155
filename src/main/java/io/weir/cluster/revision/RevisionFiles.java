// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.Revision.Header;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores configuration revisions in a directory, each in a file named after its id. If a committed revision cannot be
 * written, it is kept in memory until a retry succeeds. Not thread-safe.
 */
public final class RevisionFiles implements RevisionStore {

    private static final Logger LOG = LoggerFactory.getLogger(RevisionFiles.class);
    private static final int MAX_UNWRITTEN_BYTES = 16 << 20;
    private static final String STAGED = "staged";
    private static final String FALLBACK = "fallback";

    private final Path directory;
    private final Map<Header, Long> storedAt = new HashMap<>();
    private final List<String> unreadable = new ArrayList<>();
    private final RunRecord record;
    private final Map<String, Revision> unwritten = new HashMap<>();

    /** The running revision and its parent, cached so that a rollback works even if their files are lost. */
    private Map<String, Revision> inUse = Map.of();

    private Optional<RunRecord.Entry> lastEntry;
    private String stagedId = "";
    private volatile Optional<String> storageError = Optional.empty();

    /** Reads the directory without writing to it. A missing directory counts as empty. */
    public RevisionFiles(Path directory, RunRecord record) throws IOException {
        this.directory = directory;
        this.record = record;
        idsOnDisk().forEach(this::load);
        this.lastEntry = record.read();
        lastEntry
                .filter(entry -> history().get(entry.id()).isEmpty())
                .flatMap(this::recover)
                .ifPresent(revision -> {
                    LOG.warn("the file of revision {} is lost or damaged; a copy is used", revision.id());
                    unreadable.remove(revision.id());
                    unwritten.put(revision.id(), revision);
                    storedAt.put(revision.header(), revision.header().origin().timeMs());
                });
    }

    private Optional<Revision> recover(RunRecord.Entry entry) {
        return entry.revision()
                .or(() -> storedAt.keySet().stream()
                        .filter(header -> header.textHash().equals(entry.textHash()))
                        .flatMap(header -> find(header.id()).stream())
                        .findFirst()
                        .flatMap(same -> entry.withText(same.text())));
    }

    private Optional<Revision> find(String id) {
        try {
            return Optional.of(read(id));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private Set<String> idsOnDisk() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> String.valueOf(file.getFileName()))
                    .filter(Revision::isId)
                    .collect(Collectors.toSet());
        } catch (NoSuchFileException missing) {
            return Set.of();
        }
    }

    private void load(String id) {
        try {
            storedAt.put(
                    read(id).header(),
                    Files.getLastModifiedTime(directory.resolve(id)).toMillis());
        } catch (IOException e) {
            unreadable.add(id);
            LOG.warn("a revision is skipped until a peer sends it again: {}", e.getMessage());
        }
    }

    @Override
    public List<String> unreadable() {
        return List.copyOf(unreadable);
    }

    @Override
    public Map<Header, Long> list() {
        return Map.copyOf(storedAt);
    }

    @Override
    public Revision read(Header header) throws IOException {
        return read(header.id());
    }

    private Revision read(String id) throws IOException {
        Revision inMemory = unwritten.containsKey(id) ? unwritten.get(id) : inUse.get(id);
        if (inMemory != null) {
            return inMemory;
        }
        Path file = directory.resolve(id);
        try {
            return Optional.of(Revision.parse(OwnFiles.read(file, Revision.MAX_ENCODED_BYTES)))
                    .filter(revision -> revision.id().equals(id))
                    .orElseThrow(() -> new IOException(file + " has been changed or damaged"));
        } catch (IllegalArgumentException malformed) {
            throw new IOException(file + " is damaged, or of a later version: " + malformed.getMessage(), malformed);
        }
    }

    /** Ignores write errors if the revision is a rollback, because a rollback must work even on a full disk. */
    @Override
    public void stage(Revision revision) throws IOException {
        try {
            writeStaged(revision);
        } catch (IOException e) {
            if (!history().repeatsText(revision.header())) {
                throw e;
            }
        }
    }

    private void writeStaged(Revision revision) throws IOException {
        stagedId = "";
        OwnFiles.directory(directory, "rwxr-x---");
        OwnFiles.replace(directory.resolve(STAGED), revision.encoded(), OwnFiles.FOR_GROUP);
        stagedId = revision.id();
    }

    @Override
    public void add(Revision revision) throws IOException {
        try {
            write(revision);
        } catch (IOException e) {
            long pendingBytes = unwritten.values().stream()
                    .mapToLong(other -> other.header().size())
                    .sum();
            if (pendingBytes > MAX_UNWRITTEN_BYTES && !history().repeatsText(revision.header())) {
                throw e;
            }
            unwritten.put(revision.id(), revision);
            recordFailure(e);
        }
        storedAt.put(revision.header(), System.currentTimeMillis());
    }

    private void write(Revision revision) throws IOException {
        if (!stagedId.equals(revision.id())) {
            writeStaged(revision);
        }
        stagedId = "";
        Files.move(directory.resolve(STAGED), directory.resolve(revision.id()), StandardCopyOption.ATOMIC_MOVE);
        try (FileChannel channel = FileChannel.open(directory)) {
            channel.force(true);
        }
    }

    private void recordFailure(IOException e) {
        storageError = Optional.of("cannot store revisions in " + directory + " (" + e.getMessage()
                + "), so only a rollback is possible: free disk space, or let Weir's user write to that directory");
    }

    /** Thread-safe. */
    public Optional<String> storageError() {
        return storageError;
    }

    @Override
    public boolean repair() {
        int before = storedAt.size();
        try {
            handleLostFiles();
            for (Revision revision : unwritten.values().stream()
                    .sorted(Comparator.comparing(revision -> revision.header().number()))
                    .toList()) {
                write(revision);
                unwritten.remove(revision.id());
                // Backdate the file to when the revision was first stored, because the rollback timeout starts at the
                // file's modification time.
                Files.setLastModifiedTime(
                        directory.resolve(revision.id()),
                        FileTime.fromMillis(storedAt.getOrDefault(revision.header(), 0L)));
            }
            storageError = Optional.empty();
        } catch (IOException e) {
            recordFailure(e);
        }
        return storedAt.size() != before;
    }

    private void handleLostFiles() throws IOException {
        Set<String> present = idsOnDisk();
        List<Header> lost = storedAt.keySet().stream()
                .filter(header -> !present.contains(header.id()) && !unwritten.containsKey(header.id()))
                .toList();
        for (Header header : lost) {
            Optional.ofNullable(inUse.get(header.id()))
                    .ifPresentOrElse(revision -> unwritten.put(header.id(), revision), () -> storedAt.remove(header));
        }
        if (!lost.isEmpty()) {
            LOG.warn(
                    "{} has lost {} of its revisions: the running one is stored again, and others are fetched from the peers",
                    directory,
                    lost.size());
        }
    }

    /**
     * Records which revision is running.
     *
     * @param unresolved the host names that DNS cannot resolve at present. The next startup does not require them to
     *     resolve
     */
    public void markRunning(Revision revision, Set<String> unresolved) {
        Optional<Revision> parent = history().get(revision.header().parent()).flatMap(header -> find(header.id()));
        inUse = new HashMap<>(Map.of(revision.id(), revision));
        parent.ifPresent(found -> inUse.put(found.id(), found));
        lastEntry =
                Optional.of(new RunRecord.Entry(revision.id(), revision.header().textHash(), unresolved, ""));
        record.write(revision, unresolved);
    }

    /** Identifies the revision that the node ran last, even if that revision's file is lost. */
    public Optional<RunRecord.Entry> lastEntry() {
        return lastEntry;
    }

    @Override
    public Optional<String> lastRun() {
        return lastEntry.map(RunRecord.Entry::id);
    }

    public List<Path> unreadableAfter(int number) {
        return unreadable.stream()
                .filter(id -> Revision.numberOf(id) > number)
                .sorted()
                .map(directory::resolve)
                .toList();
    }

    @Override
    public void remove(Header header) throws IOException {
        OwnFiles.remove(directory.resolve(header.id()));
        storedAt.remove(header);
        unwritten.remove(header.id());
    }

    @Override
    public Optional<String> fallback() {
        try {
            return Optional.of(OwnFiles.read(directory.resolve(FALLBACK), 64).strip());
        } catch (IOException missing) {
            return Optional.empty();
        }
    }

    @Override
    public void fallback(Optional<String> id) throws IOException {
        if (id.isPresent()) {
            OwnFiles.replace(directory.resolve(FALLBACK), id.get() + "\n", OwnFiles.FOR_GROUP);
        } else {
            Files.deleteIfExists(directory.resolve(FALLBACK));
        }
    }
}
