// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.linux.files.LineFile;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records which configuration revision a node runs, so that the node notices if the revision's file is lost.
 * The record is stored in two files, which both start with these lines:
 *
 * <pre>
 * weir-running 1
 * ID CONTENT-HASH UNRESOLVED-NAME...
 * </pre>
 *
 * @param onDisk the file with only the revision's metadata. It survives a reboot, and is overwritten in place
 *     so that writing works on a full disk
 * @param runtimeCopy the file with the whole revision. A reboot removes it
 * @param isAdopted whether this process took over a running data path. If not, {@code runtimeCopy} is stale
 */
public record RunRecord(Path onDisk, Path runtimeCopy, boolean isAdopted) {

    private static final Logger LOG = LoggerFactory.getLogger(RunRecord.class);
    private static final String VERSION = "weir-running 1";
    private static final int BLOCK_BYTES = 4096;

    /**
     * Identifies the configuration revision that a node was running.
     *
     * @param unresolved the host names that failed to resolve
     * @param encoded the serialized revision. It may be only the revision's header, for example after a reboot
     */
    public record Entry(String id, String textHash, Set<String> unresolved, String encoded) {

        public int number() {
            return Revision.numberOf(id);
        }

        Optional<Revision> revision() {
            return verified(encoded);
        }

        /** Rebuilds the revision from its configuration text. Empty if the text does not belong to this revision. */
        Optional<Revision> withText(String text) {
            return verified(headerOf(encoded) + text);
        }

        private Optional<Revision> verified(String candidate) {
            try {
                return Optional.of(Revision.parse(candidate))
                        .filter(revision -> revision.id().equals(id));
            } catch (IllegalArgumentException damaged) {
                return Optional.empty();
            }
        }
    }

    private static String headerOf(String encoded) {
        return encoded.substring(0, Math.min(encoded.length(), encoded.indexOf("\n\n") + 2));
    }

    /** A starting node reads the files in this order. */
    public List<Path> files() {
        Stream<Path> files = isAdopted ? Stream.of(runtimeCopy, onDisk) : Stream.of(onDisk);
        return files.filter(Files::exists).toList();
    }

    Optional<Entry> read() {
        return files().stream().flatMap(file -> read(file).stream()).findFirst();
    }

    private static Optional<Entry> read(Path file) {
        String[] lines = lineFile(file).text().split("\n", 3);
        List<String> words = lines.length == 3 ? List.of(lines[1].split(" ")) : List.of();
        if (words.size() >= 2 && lines[0].equals(VERSION) && Revision.isId(words.getFirst())) {
            return Optional.of(
                    new Entry(words.get(0), words.get(1), Set.copyOf(words.subList(2, words.size())), lines[2]));
        }
        if (Files.isReadable(file)) {
            LOG.warn("{} is damaged or of a later version, and is ignored", file);
        }
        return Optional.empty();
    }

    private static LineFile lineFile(Path file) {
        return new LineFile(file, OwnFiles.FOR_GROUP, 2 * Revision.MAX_BYTES);
    }

    void write(Revision revision, Set<String> unresolved) {
        String prefix = Stream.concat(
                        Stream.of(revision.id(), revision.header().textHash()), new TreeSet<>(unresolved).stream())
                .collect(Collectors.joining(" ", VERSION + "\n", "\n"));
        try {
            OwnFiles.replace(runtimeCopy, prefix + revision.encoded(), OwnFiles.FOR_GROUP);
        } catch (IOException e) {
            discard(runtimeCopy, e);
        }
        byte[] header = (prefix + headerOf(revision.encoded())).getBytes(StandardCharsets.UTF_8);
        ByteBuffer block = ByteBuffer.allocate(Math.max(BLOCK_BYTES, header.length))
                .put(header)
                .clear();
        try (FileChannel channel = OwnFiles.open(onDisk, OwnFiles.FOR_GROUP).channel()) {
            while (block.hasRemaining()) {
                channel.write(block);
            }
            channel.force(true);
        } catch (IOException e) {
            discard(onDisk, e);
        }
    }

    /** Deletes a file that could not be updated. Otherwise the node would restart with an old revision. */
    private static void discard(Path file, IOException e) {
        LOG.warn("cannot record the running revision in {}: {}", file, e.getMessage());
        lineFile(file).remove();
    }
}
