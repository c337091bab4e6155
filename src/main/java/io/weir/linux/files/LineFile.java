// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A text file in which Weir stores state for its next start, for other commands or for scripts. The file is replaced
 * atomically. Weir refuses to read the file if an untrusted user could have written it (see {@link OwnFiles}).
 */
public final class LineFile {

    private static final Logger LOG = LoggerFactory.getLogger(LineFile.class);

    private final Path path;
    private final String permissions;
    private final int maxBytes;
    private volatile boolean isFailing;

    /** A file larger than {@code maxBytes} is treated as unreadable. */
    public LineFile(Path path, String permissions, int maxBytes) {
        this.path = path;
        this.permissions = permissions;
        this.maxBytes = maxBytes;
    }

    public Path path() {
        return path;
    }

    public Optional<String> read() throws IOException {
        try {
            return Optional.of(OwnFiles.read(path, maxBytes));
        } catch (NoSuchFileException missing) {
            return Optional.empty();
        }
    }

    public String text() {
        try {
            return read().orElse("");
        } catch (IOException unreadable) {
            LOG.debug("cannot read {}", path, unreadable);
            return "";
        }
    }

    public List<String> lines() {
        return text().lines().toList();
    }

    public void write(List<String> lines) throws IOException {
        OwnFiles.replace(path, OwnFiles.text(lines), permissions);
    }

    /** Returns false if the write fails. Logs a warning, unless the previous attempt also failed. */
    public boolean tryWrite(List<String> lines, String consequence) {
        try {
            write(lines);
            isFailing = false;
        } catch (IOException failure) {
            if (!isFailing) {
                LOG.warn("cannot write {}, so {}: {}", path, consequence, failure.toString());
            }
            isFailing = true;
        }
        return !isFailing;
    }

    public boolean update(List<String> lines, String consequence) {
        return OwnFiles.text(lines).equals(text()) || tryWrite(lines, consequence);
    }

    public void remove() {
        try {
            if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
                OwnFiles.remove(path);
            }
        } catch (IOException failure) {
            LOG.warn("cannot remove {}: {}", path, failure.toString());
        }
    }
}
