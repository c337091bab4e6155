package io.weir.node.vip;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.weir.engine.Scheduler;
import io.weir.linux.files.OwnFiles;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the FIFO in which keepalived reports VRRP state changes. Whichever program starts first creates the FIFO.
 *
 * <p>keepalived may delete and recreate the FIFO when it restarts, so this class checks every second for a new FIFO.
 * The FIFO is opened for writing as well as reading, to avoid an EOF while keepalived is not running.
 */
final class NotifyFifo implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(NotifyFifo.class);
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
    private static final int MAX_LINE_BYTES = 512;
    private static final int S_IFMT = 0170000;
    private static final int S_IFIFO = 0010000;

    private final Path path;
    private final Consumer<String> onLine;
    private final Consumer<Boolean> onPoll;
    private final Scheduler scheduler = new Scheduler();
    private boolean isFirstPoll = true;
    private volatile boolean isClosed;
    private volatile @Nullable OpenFifo opened;
    private volatile Optional<String> error = Optional.empty();

    private record OpenFifo(FileChannel channel, Object inode) {}

    /**
     * @param onLine receives each line, on the reader's thread
     * @param onPoll a callback that runs every second and must not throw. Its argument is true if the FIFO is
     *     unreadable
     */
    NotifyFifo(Path path, Consumer<String> onLine, Consumer<Boolean> onPoll) {
        this.path = path;
        this.onLine = onLine;
        this.onPoll = onPoll;
        scheduler.every("vrrp", POLL_INTERVAL, this::read).every("vrrp-watch", POLL_INTERVAL, this::poll);
    }

    private void read() {
        while (!isClosed) {
            try (FileChannel channel = open()) {
                error = Optional.empty();
                readLines(channel);
            } catch (ClosedChannelException replaced) {
                continue;
            } catch (IOException e) {
                recordError(e);
            }
            return;
        }
    }

    /** Reads lines until EOF. Overlong lines are split, to limit memory use. */
    private void readLines(FileChannel channel) throws IOException {
        ByteBuffer input = ByteBuffer.allocateDirect(4096);
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        while (channel.read(input.clear()) >= 0) {
            for (int i = 0; i < input.position(); i++) {
                byte next = input.get(i);
                if (next != '\n') {
                    line.write(next);
                }
                if (line.size() == MAX_LINE_BYTES || (next == '\n' && line.size() > 0)) {
                    onLine.accept(line.toString(StandardCharsets.UTF_8));
                    line.reset();
                }
            }
        }
    }

    private FileChannel open() throws IOException {
        if (inode().isEmpty()) {
            create();
        }
        Object inode = inode().orElseThrow(() -> new IOException("the FIFO disappeared right after it was created"));
        FileChannel channel = FileChannel.open(OwnFiles.prepare(path), READ, WRITE, LinkOption.NOFOLLOW_LINKS);
        opened = new OpenFifo(channel, inode);
        if (isClosed) {
            channel.close();
        }
        return channel;
    }

    private Optional<Object> inode() throws IOException {
        Path fifo = OwnFiles.prepare(path);
        if (!Files.exists(fifo, LinkOption.NOFOLLOW_LINKS)) {
            return Optional.empty();
        }
        int mode = (Integer) Files.getAttribute(fifo, "unix:mode", LinkOption.NOFOLLOW_LINKS);
        if ((mode & S_IFMT) != S_IFIFO) {
            throw new IOException("it is not a FIFO: remove it, or set another :vrrp-notify-fifo");
        }
        return Optional.of(Files.getAttribute(fifo, "unix:ino", LinkOption.NOFOLLOW_LINKS));
    }

    /** Runs mkfifo(1), because Java has no API that creates a FIFO. */
    private void create() throws IOException {
        Path fifo = OwnFiles.prepare(path);
        Process process = new ProcessBuilder("mkfifo", "-m", "0660", fifo.toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.onExit().join().exitValue() != 0 && !Files.exists(fifo)) {
            throw new IOException(output.strip());
        }
    }

    private void poll() {
        if (isFirstPoll) { // let the reader thread deliver any queued lines before onPoll first runs
            isFirstPoll = false;
            return;
        }
        OpenFifo current = opened;
        try {
            if (current != null && !inode().equals(Optional.of(current.inode()))) {
                current.channel().close();
            }
        } catch (IOException e) {
            recordError(e);
        }
        onPoll.accept(error.isPresent());
    }

    private void recordError(IOException e) {
        // Java reports "?" for a user without a name.
        String user = System.getProperty("user.name", "?").replace("?", "USER");
        String cause = e instanceof AccessDeniedException
                ? "this user may not open it, probably because keepalived created it: chown " + user + " " + path
                        + ", and for its next start name that user after the path in vrrp_notify_fifo"
                : e.getMessage();
        error = Optional.of("cannot read keepalived's notify FIFO " + path + ": " + cause);
    }

    Optional<String> error() {
        return error;
    }

    /** Closes the FIFO and waits for the tasks. Does not interrupt them, because one may be saving a VRRP role. */
    @Override
    public void close() {
        isClosed = true;
        try {
            OpenFifo current = opened;
            if (current != null) {
                current.channel().close();
            }
        } catch (IOException e) {
            LOG.debug("closing {}", path, e);
        }
        scheduler.close();
    }
}
