package io.weir.failover;

import io.weir.failover.Drill.Move;
import io.weir.failover.Rack.Place;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Records when the VIP is added to a host. A monitor process with real-time priority timestamps the kernel's address
 * notifications. The test's injected faults are timed with the same clock, so the times are comparable.
 */
final class VipMonitor implements AutoCloseable {

    private static final Pattern ADDED =
            Pattern.compile("\\[([-0-9T:.]+)\\] [0-9].* " + Pattern.quote(Rack.VIP) + "/.*");

    private final List<Process> monitors = new ArrayList<>();
    private final BlockingQueue<Move> moves = new LinkedBlockingQueue<>();

    private VipMonitor() {}

    /** Starts to monitor the addresses of these hosts, and returns when all monitors are ready. */
    static VipMonitor start(Rack rack, Collection<Place> hosts) {
        VipMonitor monitor = new VipMonitor();
        try {
            for (Place host : hosts) {
                monitor.startMonitor(rack, host);
            }
            return monitor;
        } catch (IOException e) {
            monitor.close();
            throw new UncheckedIOException(e);
        }
    }

    /** Starts an address monitor on a host. Adds and removes a test address to check that the monitor is ready. */
    private void startMonitor(Rack rack, Place host) throws IOException {
        Process monitor = new ProcessBuilder(
                        "nsenter",
                        "--net=" + rack.path(host.role()),
                        "chrt",
                        "--fifo",
                        "10",
                        "ip",
                        "-ts",
                        "-o",
                        "monitor",
                        "address")
                .redirectErrorStream(true)
                .start();
        monitors.add(monitor);
        BufferedReader reader =
                new BufferedReader(new InputStreamReader(monitor.getInputStream(), StandardCharsets.UTF_8));
        do {
            rack.in(host.role(), "ip addr add 127.0.0.9/32 dev lo && ip addr del 127.0.0.9/32 dev lo");
        } while (!reader.ready());
        Thread.ofVirtual().start(() -> read(reader, host));
    }

    private void read(BufferedReader reader, Place host) {
        try (reader) {
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                Matcher added = ADDED.matcher(line);
                if (added.matches()) {
                    Instant time = LocalDateTime.parse(added.group(1))
                            .atZone(ZoneId.systemDefault())
                            .toInstant();
                    moves.add(new Move(host, time));
                }
            }
        } catch (IOException closed) {
            // The monitor's output was closed, so stop reading.
        }
    }

    /** Waits until a host gets the VIP. Returns empty if that does not happen within the timeout. */
    Optional<Move> next(Duration timeout) {
        try {
            return Optional.ofNullable(moves.poll(timeout.toMillis(), TimeUnit.MILLISECONDS));
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        }
    }

    /** Returns the VIP moves that {@link #next} has not returned yet. */
    List<Move> pendingMoves() {
        return List.copyOf(moves);
    }

    @Override
    public void close() {
        monitors.forEach(Process::destroy);
    }
}
