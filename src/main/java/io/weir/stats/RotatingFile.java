package io.weir.stats;

import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Optional;

/**
 * A log file that is rotated when it would become too large: {@code access.log} becomes {@code access.log.1}, which
 * becomes {@code access.log.2}, and the oldest is removed. The file always ends with a complete line, even after a
 * crash. Not thread-safe.
 */
final class RotatingFile implements AutoCloseable {

    private static final int MAX_LINE_BYTES = 65536;

    private final Path path;
    private final long maxBytes;
    private final int maxFiles;
    private Optional<OpenFile> current = Optional.empty();

    /**
     * @param file the log file's real path. The configured path may be a symbolic link to another location.
     * @param fileKey the file's device and inode when it was opened
     */
    private record OpenFile(FileChannel channel, Path file, Object fileKey) {}

    /**
     * @param maxBytes largest size of a file, unless a single batch is larger
     * @param maxFiles number of files to keep, including the current one
     */
    RotatingFile(Path path, long maxBytes, int maxFiles) {
        this.path = path.toAbsolutePath();
        this.maxBytes = maxBytes;
        this.maxFiles = maxFiles;
    }

    Path path() {
        return path;
    }

    /** Appends complete lines: all of them or none. After a failure, the next call opens the file again. */
    void append(byte[] lines) throws IOException {
        FileChannel channel = open();
        long size = channel.size();
        if (size > 0 && size + lines.length > maxBytes) {
            rotate(current.orElseThrow().file());
            channel = open();
            size = channel.size();
        }
        try {
            channel.position(size); // seek to the end, because logrotate may have truncated the file
            ByteBuffer buffer = ByteBuffer.wrap(lines);
            while (buffer.hasRemaining()) {
                channel.write(buffer);
            }
        } catch (IOException e) {
            truncate(channel, size);
            close();
            throw e;
        }
    }

    void closeIfReplaced() throws IOException {
        if (current.isPresent() && !current.get().fileKey().equals(fileKey())) {
            close();
        }
    }

    FileChannel open() throws IOException {
        if (current.isEmpty()) {
            // Avoid O_APPEND: on some file systems, it would stop trimPartialLine() from truncating the file.
            OwnFiles.Opened opened = OwnFiles.open(path, OwnFiles.FOR_GROUP);
            FileChannel channel = opened.channel();
            try {
                trimPartialLine(channel);
                current = Optional.of(new OpenFile(channel, opened.file(), fileKey()));
            } catch (IOException e) {
                channel.close();
                throw e;
            }
        }
        return current.get().channel();
    }

    /** Removes an incomplete last line, which a killed process may have left. */
    private static void trimPartialLine(FileChannel channel) throws IOException {
        long size = channel.size();
        ByteBuffer tail = ByteBuffer.allocate((int) Math.min(size, MAX_LINE_BYTES));
        while (tail.hasRemaining() && channel.read(tail, size - tail.remaining()) > 0) {
            // keep reading until the buffer is full
        }
        int end = tail.position();
        while (end > 0 && tail.get(end - 1) != '\n') {
            end--;
        }
        if (end > 0 || size <= MAX_LINE_BYTES) {
            channel.truncate(size - tail.position() + end);
        }
    }

    private void rotate(Path file) throws IOException {
        close();
        for (int age = maxFiles - 2; age > 0; age--) {
            if (Files.exists(numbered(file, age), LinkOption.NOFOLLOW_LINKS)) {
                Files.move(numbered(file, age), numbered(file, age + 1), StandardCopyOption.REPLACE_EXISTING);
            }
        }
        OwnFiles.rotate(file, maxFiles == 1 ? Optional.empty() : Optional.of(numbered(file, 1)), OwnFiles.FOR_GROUP);
    }

    private static Path numbered(Path file, int age) {
        return file.resolveSibling(file.getFileName() + "." + age);
    }

    private Object fileKey() throws IOException {
        try {
            return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
        } catch (NoSuchFileException gone) {
            return path;
        }
    }

    private static void truncate(FileChannel channel, long size) {
        try {
            channel.truncate(size);
        } catch (IOException ignored) {
            // Ignore the error: the incomplete last line is removed when the file is opened again.
        }
    }

    @Override
    public void close() {
        if (current.isPresent()) {
            try {
                current.get().channel().close();
            } catch (IOException e) {
                // Ignore the error, because all lines are already written.
            }
            current = Optional.empty();
        }
    }
}
