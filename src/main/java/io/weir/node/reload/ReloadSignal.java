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

    /** Matches /proc/PID/status if the process ignores SIGHUP, as under nohup. SIGHUP is bit 0 of the hex mask. */
    private static final Pattern IGNORES_SIGHUP = Pattern.compile("SigIgn:.*[13579bdf]");

    private static final Pattern STOPPED = Pattern.compile("State:\\s+T .*");

    private ReloadSignal() {}

    /**
     * Sends SIGHUP to the node, and waits for the reload.
     *
     * @return the result; empty if no node uses the pin path
     * @throws IllegalStateException if the node exits or reports no result
     * @throws io.weir.linux.KernelException if this user may not send the signal
     */
    public static Optional<ReloadRecord.Entry> send(Path pinPath) throws InterruptedException {
        Optional<ProcessHandle> node = PinLock.holderPid(pinPath).flatMap(ProcessHandle::of);
        if (node.isEmpty()) {
            return Optional.empty();
        }
        long pid = node.get().pid();
        String process = "weir (process " + pid + ")";
        if (hasStatus(pid, IGNORES_SIGHUP)) {
            throw new IllegalStateException(process
                    + " ignores SIGHUP, as under nohup: reload by POST /api/v1/reload, or start it with setsid");
        }
        Path file = ReloadRecord.of(pinPath);
        // Wait for a new reload to finish. A reload that is already running may have read the old configuration.
        long lastNumber = ReloadRecord.lastNumber(file);
        Libc.sendSighup(pid);
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (System.nanoTime() < deadline) {
            Optional<ReloadRecord.Entry> entry = ReloadRecord.read(file)
                    .filter(found ->
                            found.number() > lastNumber && found.result().isPresent());
            if (entry.isPresent()) {
                return entry;
            }
            if (!node.get().isAlive()) {
                throw new IllegalStateException(process + " has ended: see its log");
            }
            if (hasStatus(pid, STOPPED)) {
                throw new IllegalStateException(process
                        + " is stopped by a signal, and will reload when it resumes: send it SIGCONT, or restart it");
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MS);
        }
        throw new IllegalStateException(process + " has not reported the result of the reload within "
                + TIMEOUT.toSeconds() + " s: see its log");
    }

    private static boolean hasStatus(long pid, Pattern line) {
        return KernelFile.lines("/proc/" + pid + "/status").stream().anyMatch(line.asMatchPredicate());
    }
}
