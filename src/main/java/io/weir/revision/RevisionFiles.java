// SPDX-License-Identifier: Apache-2.0
package io.weir.revision;

import io.weir.files.OwnFiles;
import io.weir.revision.Revision.Header;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A directory with a file for each revision, named by its id. For one thread at a time. */
public final class RevisionFiles implements RevisionStore {

    private static final Logger LOG = LoggerFactory.getLogger(RevisionFiles.class);
    private static final int MAX_BYTES = 16 << 20;
    private static final String STAGED = "staged";
    private static final String FALLBACK = "fallback";

    private final Path directory;
    private final Map<Header, Long> listed = new HashMap<>();
    private final List<String> unreadable = new ArrayList<>();
    private String staged = "";

    /** @throws IOException if the directory is there, and cannot be read */
    public RevisionFiles(Path directory) throws IOException {
        this.directory = directory;
        try (Stream<Path> files = Files.list(directory)) {
            files.map(file -> String.valueOf(file.getFileName()))
                    .filter(Revision::isId)
                    .forEach(this::enter);
        } catch (NoSuchFileException first) {
            LOG.debug("there are no revisions in {} yet", directory);
        }
    }

    private void enter(String id) {
        try {
            listed.put(
                    read(id).header(),
                    Files.getLastModifiedTime(directory.resolve(id)).toMillis());
        } catch (IOException unusable) {
            unreadable.add(id);
            LOG.warn("a revision is left out until a peer sends it again: {}", unusable.getMessage());
        }
    }

    @Override
    public List<String> unreadable() {
        return List.copyOf(unreadable);
    }

    @Override
    public Map<Header, Long> list() {
        return Map.copyOf(listed);
    }

    @Override
    public Revision read(Header header) throws IOException {
        return read(header.id());
    }

    private Revision read(String id) throws IOException {
        Path file = directory.resolve(id);
        try {
            return Optional.of(Revision.parse(OwnFiles.read(file, MAX_BYTES)))
                    .filter(revision -> revision.id().equals(id))
                    .orElseThrow(() -> new IOException(file + " has been changed or damaged"));
        } catch (IllegalArgumentException malformed) {
            throw new IOException(file + " is damaged, or of a later version: " + malformed.getMessage(), malformed);
        }
    }

    @Override
    public void stage(Revision revision) throws IOException {
        staged = "";
        OwnFiles.directory(directory, "rwxr-x---");
        OwnFiles.replace(directory.resolve(STAGED), revision.stored(), OwnFiles.FOR_GROUP);
        staged = revision.id();
    }

    @Override
    public void add(Revision revision) throws IOException {
        if (!staged.equals(revision.id())) {
            stage(revision);
        }
        staged = "";
        Files.move(directory.resolve(STAGED), directory.resolve(revision.id()), StandardCopyOption.ATOMIC_MOVE);
        try (FileChannel names = FileChannel.open(directory)) {
            names.force(true);
        }
        listed.put(revision.header(), System.currentTimeMillis());
    }

    @Override
    public void remove(Header header) throws IOException {
        OwnFiles.remove(directory.resolve(header.id()));
        listed.remove(header);
    }

    @Override
    public Optional<String> fallback() {
        try {
            return Optional.of(OwnFiles.read(directory.resolve(FALLBACK), 64).strip());
        } catch (IOException none) {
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
