// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.linux.KernelFile;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * Kills the processes that a health check command leaves behind. The command's whole session is killed, because
 * programs such as timeout(1) start their own process group.
 *
 * <p>The command may also start a daemon in a new session. The daemon is killed only if Weir had to kill the command.
 */
public final class ProcessReaper implements AutoCloseable {

    /** How long to wait before killing leftover processes. Waiting lets us kill them in batches. */
    private static final Duration BATCH_DELAY = Duration.ofMillis(200);

    /** The position of the session ID in /proc/PID/stat, counted from the first field after the name. */
    private static final int SESSION_FIELD = 3;

    private final Map<Long, String> running = new HashMap<>();
    private final Set<Long> endedSessions = new HashSet<>();
    private final Set<String> endedMarkers = new HashSet<>();
    private volatile boolean closed;

    /** @param marker an environment entry ({@code NAME=value}) that only this program and its children have */
    void onStart(long pid, String marker) {
        synchronized (this) {
            running.put(pid, marker);
        }
        if (closed) {
            close();
        }
    }

    synchronized void onExit(long pid, boolean exitedItself) {
        String marker = running.remove(pid);
        if (marker == null) {
            return;
        }
        if (endedSessions.isEmpty()) {
            Thread.ofPlatform().name("weir-reaper").daemon().start(() -> {
                LockSupport.parkNanos(BATCH_DELAY.toNanos());
                sweep();
            });
        }
        endedSessions.add(pid);
        // Do not kill daemons if the command exited by itself. A command such as ssh may start one on purpose.
        if (!exitedItself) {
            endedMarkers.add(marker);
        }
    }

    boolean isClosed() {
        return closed;
    }

    /** Kills the running programs and all leftover child processes before it returns. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
            endedSessions.addAll(running.keySet());
            endedMarkers.addAll(running.values());
            running.clear();
        }
        sweep();
    }

    private void sweep() {
        Set<Long> sessions;
        Set<String> markers;
        synchronized (this) {
            sessions = Set.copyOf(endedSessions);
            markers = Set.copyOf(endedMarkers);
            endedSessions.clear();
            endedMarkers.clear();
        }
        Set<Long> seen = new HashSet<>();
        // A process can fork between being listed and being killed, so the scan repeats until it kills nothing.
        for (boolean rescan = !sessions.isEmpty(); rescan; ) {
            rescan = false;
            for (long pid : pids()) {
                if (seen.add(pid) && (isInSession(pid, sessions) || hasMarker(pid, markers))) {
                    rescan |= ProcessHandle.of(pid)
                            .map(ProcessHandle::destroyForcibly)
                            .orElse(true);
                }
            }
        }
    }

    private static List<Long> pids() {
        String[] names = Path.of("/proc").toFile().list();
        return Stream.ofNullable(names)
                .flatMap(Stream::of)
                .filter(name -> Character.isDigit(name.charAt(0)))
                .map(Long::valueOf)
                .toList();
    }

    private static boolean isInSession(long pid, Set<Long> sessions) {
        String stat = KernelFile.text("/proc/" + pid + "/stat");
        String[] fields = stat.substring(stat.lastIndexOf(')') + 1).strip().split(" ", SESSION_FIELD + 2);
        return fields.length > SESSION_FIELD && sessions.contains(Long.valueOf(fields[SESSION_FIELD]));
    }

    private static boolean hasMarker(long pid, Set<String> markers) {
        return !markers.isEmpty()
                && Stream.of(KernelFile.text("/proc/" + pid + "/environ").split("\0", -1))
                        .anyMatch(markers::contains);
    }
}
