package io.weir.node.vip;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.weir.linux.files.OwnFiles;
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
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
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
    private static final int S_IFMT = 0170000;
    private static final int S_IFIFO = 0010000;

    private final Path path;
    private final Consumer<String> lines;
    private final Consumer<Boolean> onPoll;
    private final Thread reader;
    private final Thread watcher;
    private final CountDownLatch closed = new CountDownLatch(1);
    private volatile @Nullable Opened opened;
    private volatile Optional<String> trouble = Optional.empty();

    private record Opened(FileChannel channel, Object inode) {}

    /**
     * @param lines receives each line, on the reader's thread
     * @param onPoll called every second, with true if the FIFO cannot be read; must not throw
     */
    NotifyFifo(Path path, Consumer<String> lines, Consumer<Boolean> onPoll) {
        this.path = path;
        this.lines = lines;
        this.onPoll = onPoll;
        // Use a platform thread, because a blocking read would occupy the carrier thread of a virtual thread.
        this.reader = Thread.ofPlatform().daemon().name("weir-vrrp").start(this::read);
        this.watcher = Thread.ofVirtual().name("weir-vrrp-watch").start(this::watch);
    }

    private void read() {
        while (!isClosed()) {
            try (FileChannel channel = open()) {
                trouble = Optional.empty();
                LineSplitter splitter = new LineSplitter(lines);
                ByteBuffer buffer = ByteBuffer.allocateDirect(4096);
                while (channel.read(buffer.clear()) >= 0) {
                    splitter.accept(buffer.flip());
                }
            } catch (ClosedChannelException replaced) {
                continue;
            } catch (IOException failed) {
                recordError(failed);
            }
            if (sleepUnlessClosed()) {
                return;
            }
        }
    }

    private FileChannel open() throws IOException {
        Optional<Object> inode = inode();
        if (inode.isEmpty()) {
            create();
            inode = inode();
        }
        if (inode.isEmpty()) {
            throw new IOException("the FIFO disappeared right after it was created");
        }
        FileChannel channel = FileChannel.open(OwnFiles.placeFor(path), READ, WRITE, LinkOption.NOFOLLOW_LINKS);
        opened = new Opened(channel, inode.get());
        if (isClosed()) {
            channel.close();
        }
        return channel;
    }

    /** Returns the FIFO's inode number; empty if the file does not exist. */
    private Optional<Object> inode() throws IOException {
        Path fifo = OwnFiles.placeFor(path);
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
        Path fifo = OwnFiles.placeFor(path);
        Process process = new ProcessBuilder("mkfifo", "-m", "0660", fifo.toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), java.nio.charset.StandardCharsets.UTF_8);
        if (process.onExit().join().exitValue() != 0 && !Files.exists(fifo)) {
            throw new IOException(output.strip());
        }
    }

    private void watch() {
        while (!sleepUnlessClosed()) {
            Opened now = opened;
            try {
                if (now != null && !inode().equals(Optional.of(now.inode()))) {
                    now.channel().close();
                }
            } catch (IOException failed) {
                recordError(failed);
            }
            onPoll.accept(trouble.isPresent());
        }
    }

    private void recordError(IOException failed) {
        // Java reports "?" for a user without a name. In that case, the chown command below shows "USER".
        String user = System.getProperty("user.name", "?").replace("?", "USER");
        String why = failed instanceof AccessDeniedException
                ? "this user may not open it, probably because keepalived created it: chown " + user + " " + path
                        + ", and for its next start name that user after the path in vrrp_notify_fifo"
                : failed.getMessage();
        trouble = Optional.of("cannot listen to keepalived at " + path + ": " + why);
    }

    /** Returns why the FIFO cannot be read; empty if it can. */
    Optional<String> trouble() {
        return trouble;
    }

    private boolean isClosed() {
        return closed.getCount() == 0;
    }

    /** Sleeps for one poll interval, or until this reader is closed. Returns true if it is closed. */
    private boolean sleepUnlessClosed() {
        try {
            return closed.await(POLL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException ended) {
            Thread.currentThread().interrupt();
            return true;
        }
    }

    /** Joins the threads without interrupting them, because the reader may be saving a VRRP role to disk. */
    @Override
    public void close() {
        closed.countDown();
        try {
            Opened now = opened;
            if (now != null) {
                now.channel().close();
            }
            reader.join();
            watcher.join();
        } catch (IOException e) {
            LOG.debug("closing {}", path, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Splits bytes into lines. A line that is too long is passed on in pieces, so that the memory stays limited. */
    private static final class LineSplitter {

        private static final int MAX_BYTES = 512;

        private final Consumer<String> lines;
        private final byte[] line = new byte[MAX_BYTES];
        private int length;

        LineSplitter(Consumer<String> lines) {
            this.lines = lines;
        }

        void accept(ByteBuffer bytes) {
            while (bytes.hasRemaining()) {
                byte next = bytes.get();
                if (next == '\n') {
                    endLine();
                } else {
                    line[length++] = next;
                    if (length == MAX_BYTES) {
                        endLine();
                    }
                }
            }
        }

        private void endLine() {
            if (length > 0) {
                lines.accept(new String(line, 0, length, StandardCharsets.UTF_8));
            }
            length = 0;
        }
    }
}
