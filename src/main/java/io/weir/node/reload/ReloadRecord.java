package io.weir.node.reload;

import io.weir.admin.metrics.ReloadCounts.Result;
import io.weir.config.ConfigText;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.node.host.RuntimeFile;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A file with the result of the last reload. {@code weir reload} sends SIGHUP and then reads this file. Line 1 has the
 * reload's sequence number, followed by the result or by {@code running}. The other lines list the changes or errors.
 */
public final class ReloadRecord {

    private static final String RUNNING = "running";

    private final Path file;
    private long number;

    /** The stored status of the latest reload. {@code result} is empty while the reload runs. */
    public record Entry(long number, Optional<Result> result, List<String> lines) {

        public List<Change> changes() {
            return lines.stream().map(ReloadRecord::parseChange).toList();
        }
    }

    public ReloadRecord(Path file) {
        this.file = file;
        this.number = lastNumber(file);
    }

    static long lastNumber(Path file) {
        return read(file).map(Entry::number).orElse(0L);
    }

    public static Path of(Path pinPath) {
        return RuntimeFile.RELOAD.path(pinPath);
    }

    public void begin() {
        number++;
        write(RUNNING, List.of());
    }

    void succeed(Result result, List<Change> changes) {
        write(result.label(), changes.stream().map(ReloadRecord::format).toList());
    }

    public void fail(Result result, List<String> reasons) {
        write(result.label(), reasons);
    }

    /** Formats a change as tab-separated columns. A missing value is an empty column; real values are never empty. */
    private static String format(Change change) {
        return change.path() + "\t" + change.before().orElse("") + "\t"
                + change.after().orElse("") + "\t" + change.needsRestart();
    }

    private static Change parseChange(String text) {
        String[] columns = text.split("\t", -1);
        Optional<String> before = Optional.of(columns[1]).filter(value -> !value.isEmpty());
        Optional<String> after = Optional.of(columns[2]).filter(value -> !value.isEmpty());
        return new Change(columns[0], before, after, Boolean.parseBoolean(columns[3]));
    }

    /** Records the current configuration, for processes that cannot query the node. */
    public void recordConfiguration(Desired desired) {
        recordConfiguration(ConfigText.compact(desired));
    }

    void recordConfiguration(String compactText) {
        write(configuration(file), List.of(compactText));
    }

    public static Path configuration(Path record) {
        return record.resolveSibling(record.getFileName() + ".edn");
    }

    /** Saves a copy of the configuration file, to detect later edits. */
    public void recordNodeFile(Desired content) {
        // Without :revisions, the running configuration already shows what the file contained.
        if (content.settings().revisions()) {
            write(nodeFile(file), List.of(ConfigText.compact(content)));
        }
    }

    static Path nodeFile(Path record) {
        return record.resolveSibling(record.getFileName() + ".own.edn");
    }

    public void remove() {
        Stream.of(file, configuration(file), nodeFile(file), NodeRecord.pathFor(file))
                .forEach(path -> RuntimeFile.RELOAD.at(path).remove());
    }

    private void write(String status, List<String> lines) {
        Stream<String> content = Stream.concat(Stream.of(number + " " + status), lines.stream());
        write(file, content.toList());
    }

    /** Writes a file, and tolerates write errors. Only the owner may read it, as it can contain an API key. */
    private static void write(Path file, List<String> lines) {
        RuntimeFile.RELOAD.at(file).tryWrite(lines, "'weir reload' and 'weir diff' may miss this reload");
    }

    public static Optional<Entry> read(Path file) {
        try {
            List<String> lines = RuntimeFile.RELOAD.at(file).lines();
            String[] first = lines.getFirst().split(" ", 2);
            Optional<Result> result = Stream.of(Result.values())
                    .filter(value -> value.label().equals(first[1]))
                    .findFirst();
            return Optional.of(new Entry(Long.parseLong(first[0]), result, lines.subList(1, lines.size())));
        } catch (RuntimeException missingOrDamaged) {
            return Optional.empty();
        }
    }
}
