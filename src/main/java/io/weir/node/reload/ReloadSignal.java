package io.weir.node.reload;

import io.weir.linux.KernelFile;
import io.weir.linux.Libc;
import io.weir.node.host.PinLock;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/** Sends SIGHUP to a running node, and waits until the node writes the result to its {@link ReloadRecord}. */
public final class ReloadSignal {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final long POLL_MS = 10;

    /**
     * Matches the status of a process that ignores SIGHUP (bit 0 of SigIgn). If SIGHUP is ignored when a JVM starts,
     * the JVM never handles that signal.
     */
    private static final Pattern IGNORES_HANG_UP = Pattern.compile("SigIgn:.*[13579bdf]");

    private static final Pattern STOPPED = Pattern.compile("State:\\s+T .*");

    private ReloadSignal() {}

    /**
     * @return the result; empty if no node runs on the pin path
     * @throws IllegalStateException if the node ended in the meantime, or does not report a result
     * @throws io.weir.linux.KernelException if this user may not send the signal
     */
    public static Optional<ReloadRecord.Entry> send(Path pinPath) throws InterruptedException {
        Optional<ProcessHandle> node = PinLock.holder(pinPath).flatMap(ProcessHandle::of);
        if (node.isEmpty()) {
            return Optional.empty();
        }
        if (hasStatus(node.get().pid(), IGNORES_HANG_UP)) {
            throw new IllegalStateException("weir (process " + node.get().pid()
                    + ") ignores SIGHUP, as under nohup: reload by POST /api/v1/reload, or start it with setsid");
        }
        Path file = ReloadRecord.of(pinPath);
        // A reload that is already in progress may have read the old file. So note the number of the latest reload, and
        // wait for a reload with a higher number.
        long before = ReloadRecord.lastNumber(file);
        Libc.hangUp(node.get().pid());
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (System.nanoTime() < deadline) {
            Optional<ReloadRecord.Entry> entry = ReloadRecord.read(file)
                    .filter(found -> found.number() > before && found.result().isPresent());
            if (entry.isPresent()) {
                return entry;
            }
            if (!node.get().isAlive()) {
                throw new IllegalStateException("weir (process " + node.get().pid() + ") has ended: see its log");
            }
            if (hasStatus(node.get().pid(), STOPPED)) {
                throw new IllegalStateException("weir (process " + node.get().pid()
                        + ") is stopped by a signal, and will reload when it resumes: send it SIGCONT, or restart it");
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MS);
        }
        throw new IllegalStateException("weir (process " + node.get().pid()
                + ") has not reported the result of the reload within " + TIMEOUT.toSeconds() + " s: see its log");
    }

    private static boolean hasStatus(long pid, Pattern line) {
        return KernelFile.lines("/proc/" + pid + "/status").stream().anyMatch(line.asMatchPredicate());
    }
}
