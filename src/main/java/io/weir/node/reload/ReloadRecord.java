package io.weir.node.reload;

import io.weir.admin.metrics.ReloadCounts.Result;
import io.weir.config.ConfigText;
import io.weir.linux.files.OwnFiles;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.node.host.PinLock;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file with the result of the last reload, for the process that sent the signal. The first line has the number of the
 * reload, which grows by one each time, and {@code running} or the result. The other lines have the changes or the
 * errors.
 */
public final class ReloadRecord {

    private static final Logger LOG = LoggerFactory.getLogger(ReloadRecord.class);
    private static final String RUNNING = "running";

    /** A reload may change every value of the largest configuration. */
    private static final int MAX_BYTES = 64 << 20;

    private final Path file;
    private long number;

    /**
     * The content of the file.
     *
     * @param result empty while the reload runs
     */
    public record Entry(long number, Optional<Result> result, List<String> lines) {

        /** The changes of a successful reload. */
        public List<Change> changes() {
            return lines.stream().map(ReloadRecord::change).toList();
        }
    }

    private ReloadRecord(Path file) {
        this.file = file;
    }

    /** Continues the numbers in an existing file. */
    public static ReloadRecord open(Path file) {
        ReloadRecord record = new ReloadRecord(file);
        record.number = read(file).map(Entry::number).orElse(0L);
        return record;
    }

    public static Path of(Path pinPath) {
        return PinLock.directory().resolve("reload-" + PinLock.position(pinPath));
    }

    public void begin() {
        number++;
        write(RUNNING, List.of());
    }

    /** Records a successful reload with its changes. */
    void succeed(Result result, List<Change> changes) {
        write(result.word(), changes.stream().map(ReloadRecord::text).toList());
    }

    /** Records a failed reload with its reasons. */
    public void fail(Result result, List<String> reasons) {
        write(result.word(), reasons);
    }

    /**
     * Columns with tabs between them. A value contains no tab and is never empty, so an empty column means that there
     * is none.
     */
    private static String text(Change change) {
        return String.join(
                "\t",
                change.path(),
                change.before().orElse(""),
                change.after().orElse(""),
                String.valueOf(change.needsRestart()));
    }

    private static Change change(String text) {
        String[] columns = text.split("\t", -1);
        return new Change(
                columns[0],
                Optional.of(columns[1]).filter(value -> !value.isEmpty()),
                Optional.of(columns[2]).filter(value -> !value.isEmpty()),
                Boolean.parseBoolean(columns[3]));
    }

    /** Records the configuration that applies from now on, for processes that cannot ask the node. */
    public void recordConfiguration(Desired desired) {
        write(configuration(file), List.of(ConfigText.compact(desired)));
    }

    /** The file with the configuration that the node was started with, or loaded last. */
    public static Path configuration(Path record) {
        return record.resolveSibling(record.getFileName() + ".edn");
    }

    /** Records the content of the node's file, if revisions make it differ from the configuration that applies. */
    public void recordOwnFile(Desired content) {
        if (content.settings().revisions()) {
            write(ownFile(file), List.of(ConfigText.compact(content)));
        }
    }

    static Path ownFile(Path record) {
        return record.resolveSibling(record.getFileName() + ".own.edn");
    }

    /** Removes the files, because the node has stopped. */
    public void remove() {
        try {
            OwnFiles.remove(file);
            OwnFiles.remove(configuration(file));
            OwnFiles.remove(ownFile(file));
            OwnFiles.remove(NodeRecord.beside(file));
        } catch (IOException e) {
            LOG.debug("{} stays", file, e);
        }
    }

    private void write(String word, List<String> lines) {
        write(
                file,
                Stream.concat(Stream.of(number + " " + word), lines.stream()).toList());
    }

    /**
     * A reload does not fail if the record cannot be written. Only the owner may read the file: the configuration can
     * contain a key.
     */
    private static void write(Path file, List<String> lines) {
        try {
            OwnFiles.replace(file, lines, OwnFiles.FOR_OWNER);
        } catch (IOException e) {
            LOG.warn("cannot write the reload record: {}", e.toString());
        }
    }

    /** Empty if there was no reload yet. */
    public static Optional<Entry> read(Path file) {
        try {
            List<String> lines = OwnFiles.read(file, MAX_BYTES).lines().toList();
            String[] first = lines.getFirst().split(" ", 2);
            Optional<Result> result = first[1].equals(RUNNING)
                    ? Optional.empty()
                    : Stream.of(Result.values())
                            .filter(known -> known.word().equals(first[1]))
                            .findFirst();
            return Optional.of(new Entry(Long.parseLong(first[0]), result, lines.subList(1, lines.size())));
        } catch (NoSuchFileException none) {
            return Optional.empty();
        } catch (IOException | RuntimeException unreadable) {
            LOG.debug("{} tells nothing", file, unreadable);
            return Optional.empty();
        }
    }
}
