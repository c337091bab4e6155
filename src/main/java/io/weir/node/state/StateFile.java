package io.weir.node.state;

import io.weir.linux.files.LineFile;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file of {@link StateLines}, which is replaced as a whole. Three lines come before them: {@code weir-state} with the version,
 * and the two of {@link Origin}. The last line is {@code end}, so that a file that was cut off is not taken for complete.
 */
final class StateFile {

    private static final Logger LOG = LoggerFactory.getLogger(StateFile.class);

    private static final String FIRST_LINE = "weir-state 1";
    private static final String LAST_LINE = "end";
    private static final int HEAD_LINES = 3;
    private static final int MAX_BYTES = 256 << 20;

    /**
     * The load balancer that a process belongs to.
     *
     * @param boot the kernel's id of this run of the host
     * @param configuration the path of its file; empty without one
     * @param isAdopted whether the process has found a data path under its pin path
     */
    record Origin(String boot, String configuration, boolean isAdopted) {

        List<String> lines() {
            return List.of("boot " + boot, "configuration " + configuration.replaceAll("\\R", " "));
        }

        /**
         * A data path that is gone without a reboot was taken off on purpose. The next one under its pin path is the same load
         * balancer only if it has the same configuration file.
         */
        boolean continues(List<String> earlier) {
            boolean isRebooted = !earlier.getFirst().equals(lines().getFirst());
            return isAdopted || isRebooted || !configuration.isEmpty() && earlier.equals(lines());
        }
    }

    private final LineFile file;
    private final Path path;
    private final Origin origin;
    private final StateLines format;

    /** What the file is known to hold of this process; empty if it has not been written. */
    private Optional<StoredState> written = Optional.empty();

    private volatile Optional<String> loss = Optional.empty();
    private volatile Optional<String> failure = Optional.empty();

    StateFile(Path path, Origin origin, StateLines format) {
        this.file = new LineFile(path, OwnFiles.FOR_ALL, MAX_BYTES);
        this.path = path;
        this.origin = origin;
        this.format = format;
    }

    LineFile file() {
        return file;
    }

    boolean exists() {
        return Files.exists(path, LinkOption.NOFOLLOW_LINKS);
    }

    /** Reads all or nothing. A file that cannot be read does not stop the start, because a node without it still serves. */
    StoredState read() {
        try {
            return file.read().map(text -> parse(text.lines().toList())).orElseGet(StoredState::empty);
        } catch (IOException | IllegalArgumentException unreadable) {
            if (exists()) {
                loss = Optional.of("nothing was restored from " + path + " (" + reason(unreadable) + ")" + setAside());
            }
            return StoredState.empty();
        }
    }

    private StoredState parse(List<String> lines) {
        if (lines.isEmpty() || !lines.getFirst().equals(FIRST_LINE)) {
            throw new IllegalArgumentException(
                    "it does not begin with '" + FIRST_LINE + "': it is damaged, or of a later version");
        }
        if (lines.size() <= HEAD_LINES || !lines.getLast().equals(LAST_LINE)) {
            throw new IllegalArgumentException("its end is missing");
        }
        StoredState state = StoredState.empty();
        if (!origin.continues(lines.subList(1, HEAD_LINES))) {
            LOG.info("{} is not restored: it belongs to another load balancer, whose data path was taken off", path);
            return state;
        }
        for (int i = HEAD_LINES; i < lines.size() - 1; i++) {
            try {
                format.read(lines.get(i), state);
            } catch (IllegalArgumentException damaged) {
                throw new IllegalArgumentException("line " + (i + 1) + ": " + damaged.getMessage(), damaged);
            }
        }
        return state;
    }

    private Path aside() {
        return path.resolveSibling(path.getFileName() + ".unread");
    }

    private String repeat() {
        return ": repeat the drains and overrides that " + aside() + " lists, then remove that file";
    }

    /** Keeps the file from being overwritten, and says what the operator must do. */
    private String setAside() {
        try {
            OwnFiles.require(path.resolveSibling("."));
            Files.move(path, aside(), StandardCopyOption.REPLACE_EXISTING);
            return repeat();
        } catch (IOException stays) {
            return ": repeat the drains and overrides that it lists, and let weir's user write to its directory";
        }
    }

    /** Writes the state if it has changed. After a failure the file is as it was, and the next call tries again. */
    void write(StoredState state) {
        if (written.filter(state::equals).isPresent() && exists()) {
            return;
        }
        List<String> lines = new ArrayList<>(List.of(FIRST_LINE));
        lines.addAll(origin.lines());
        lines.addAll(format.write(state));
        lines.add(LAST_LINE);
        try {
            file.write(lines);
            written = Optional.of(state);
            failure = Optional.empty();
        } catch (IOException failed) {
            written = Optional.empty();
            failure = Optional.of(
                    "cannot write " + path + " (" + reason(failed)
                            + "), so a restart would forget recent changes: make room there, and let weir's user write to its directory");
        }
    }

    /** Nothing is left to store, and no file has an earlier state. */
    void needless() {
        failure = Optional.empty();
    }

    /** Why the file does not hold the state, or why its earlier content was lost, until the operator has seen to that. */
    Optional<String> trouble() {
        return failure.or(() -> Files.exists(aside(), LinkOption.NOFOLLOW_LINKS)
                ? loss.or(() -> Optional.of("an earlier start could not read " + path + repeat()))
                : Optional.empty());
    }

    /** Why the file does not hold the state. */
    Optional<String> failure() {
        return failure;
    }

    /** Why nothing was read from a file that exists. */
    Optional<String> loss() {
        return loss;
    }

    private static String reason(Exception failure) {
        return failure instanceof AccessDeniedException ? "permission denied" : String.valueOf(failure.getMessage());
    }
}
