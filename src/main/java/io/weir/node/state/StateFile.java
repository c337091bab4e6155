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
 * A file of {@link StateLines}, which is replaced atomically. The first line has the format version, and the next two
 * hold the {@link Origin}. The file is incomplete unless its last line is {@code end}.
 */
final class StateFile {

    private static final Logger LOG = LoggerFactory.getLogger(StateFile.class);

    private static final String FIRST_LINE = "weir-state 1";
    private static final String LAST_LINE = "end";
    private static final int HEADER_LINES = 3;
    private static final int MAX_BYTES = 256 << 20;

    /**
     * Identifies a load balancer instance, so that a process does not restore the state of another instance.
     *
     * @param bootId the kernel's boot id
     * @param configuration the path of the configuration file; empty if there is none
     * @param isAdopted whether the process found an existing data path pinned in bpffs
     */
    record Origin(String bootId, String configuration, boolean isAdopted) {

        List<String> lines() {
            return List.of("boot " + bootId, "configuration " + configuration.replaceAll("\\R", " "));
        }

        /**
         * Whether this node should restore a state file with this header. Returns false if the file seems to belong to
         * another Weir instance on this host.
         */
        boolean matches(List<String> header) {
            boolean isRebooted = !header.getFirst().equals(lines().getFirst());
            return isAdopted || isRebooted || !configuration.isEmpty() && header.equals(lines());
        }
    }

    final LineFile file;
    private final Path path;
    private final Origin origin;
    private final StateLines format;

    /** The state that this process last wrote; empty before the first write and after a failure. */
    private Optional<StoredState> lastWritten = Optional.empty();

    private volatile Optional<String> readError = Optional.empty();
    private volatile Optional<String> failure = Optional.empty();

    StateFile(Path path, Origin origin, StateLines format) {
        this.file = new LineFile(path, OwnFiles.FOR_ALL, MAX_BYTES);
        this.path = path;
        this.origin = origin;
        this.format = format;
    }

    boolean exists() {
        return Files.exists(path, LinkOption.NOFOLLOW_LINKS);
    }

    /** Reads the state. Returns an empty state if any part of the file is unreadable, so that the node can start. */
    StoredState read() {
        try {
            return file.read().map(text -> parse(text.lines().toList())).orElseGet(StoredState::empty);
        } catch (IOException | IllegalArgumentException e) {
            if (exists()) {
                readError = Optional.of("nothing was restored from " + path + " (" + reason(e) + ")" + moveAside());
            }
            return StoredState.empty();
        }
    }

    private StoredState parse(List<String> lines) {
        if (lines.isEmpty() || !lines.getFirst().equals(FIRST_LINE)) {
            throw new IllegalArgumentException(
                    "it does not begin with '" + FIRST_LINE + "': it is damaged, or of a later version");
        }
        if (lines.size() <= HEADER_LINES || !lines.getLast().equals(LAST_LINE)) {
            throw new IllegalArgumentException("its end is missing");
        }
        StoredState state = StoredState.empty();
        if (!origin.matches(lines.subList(1, HEADER_LINES))) {
            LOG.info("{} is not restored: it belongs to another load balancer, whose data path was detached", path);
            return state;
        }
        for (int i = HEADER_LINES; i < lines.size() - 1; i++) {
            try {
                format.read(lines.get(i), state);
            } catch (IllegalArgumentException e) {
                throw new IllegalArgumentException("line " + (i + 1) + ": " + e.getMessage(), e);
            }
        }
        return state;
    }

    private Path unreadPath() {
        return path.resolveSibling(path.getFileName() + ".unread");
    }

    private String recoveryAdvice() {
        return ": repeat the drains and overrides that " + unreadPath() + " lists, then remove that file";
    }

    /** Renames an unreadable file so that it is not overwritten, and returns advice for the operator. */
    private String moveAside() {
        try {
            OwnFiles.requireSafe(path.resolveSibling("."));
            Files.move(path, unreadPath(), StandardCopyOption.REPLACE_EXISTING);
            return recoveryAdvice();
        } catch (IOException e) {
            return ": repeat the drains and overrides that it lists, and let weir's user write to its directory";
        }
    }

    /** Writes the state if it has changed. After a failure the file is unchanged, and the next call retries. */
    void write(StoredState state) {
        if (lastWritten.filter(state::equals).isPresent() && exists()) {
            lastWritten = Optional.of(state); // makes equals() fast if the next call passes the same object
            return;
        }
        List<String> lines = new ArrayList<>(List.of(FIRST_LINE));
        lines.addAll(origin.lines());
        lines.addAll(format.write(state));
        lines.add(LAST_LINE);
        try {
            file.write(lines);
            lastWritten = Optional.of(state);
            failure = Optional.empty();
        } catch (IOException e) {
            lastWritten = Optional.empty();
            failure = Optional.of(
                    "cannot write " + path + " (" + reason(e)
                            + "), so a restart would lose recent changes: free some disk space, and let weir's user write to its directory");
        }
    }

    void clearFailure() {
        failure = Optional.empty();
    }

    Optional<String> problem() {
        return failure.or(() -> Files.exists(unreadPath(), LinkOption.NOFOLLOW_LINKS)
                ? readError.or(() -> Optional.of("an earlier start could not read " + path + recoveryAdvice()))
                : Optional.empty());
    }

    Optional<String> failure() {
        return failure;
    }

    boolean wasUnreadable() {
        return readError.isPresent();
    }

    private static String reason(Exception failure) {
        return failure instanceof AccessDeniedException ? "permission denied" : String.valueOf(failure.getMessage());
    }
}
