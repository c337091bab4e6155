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
final class Arrivals implements AutoCloseable {

    private static final Pattern ADDED =
            Pattern.compile("\\[([-0-9T:.]+)\\] [0-9].* " + Pattern.quote(Rack.VIP) + "/.*");

    private final List<Process> monitors = new ArrayList<>();
    private final BlockingQueue<Move> arrivals = new LinkedBlockingQueue<>();

    private Arrivals() {}

    /** Starts to monitor the addresses of these hosts, and returns when all monitors are ready. */
    static Arrivals at(Rack rack, Collection<Place> places) {
        Arrivals arrivals = new Arrivals();
        try {
            for (Place place : places) {
                arrivals.listen(rack, place);
            }
            return arrivals;
        } catch (IOException failed) {
            arrivals.close();
            throw new UncheckedIOException(failed);
        }
    }

    /** Starts an address monitor on a host. Adds and removes a test address to check that the monitor is ready. */
    private void listen(Rack rack, Place place) throws IOException {
        Process monitor = new ProcessBuilder(
                        "nsenter",
                        "--net=" + rack.path(place.role()),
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
        BufferedReader lines =
                new BufferedReader(new InputStreamReader(monitor.getInputStream(), StandardCharsets.UTF_8));
        do {
            rack.in(place.role(), "ip addr add 127.0.0.9/32 dev lo && ip addr del 127.0.0.9/32 dev lo");
        } while (!lines.ready());
        Thread.ofVirtual().start(() -> read(lines, place));
    }

    private void read(BufferedReader lines, Place place) {
        try (lines) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                Matcher added = ADDED.matcher(line);
                if (added.matches()) {
                    Instant time = LocalDateTime.parse(added.group(1))
                            .atZone(ZoneId.systemDefault())
                            .toInstant();
                    arrivals.add(new Move(place, time));
                }
            }
        } catch (IOException closed) {
            // The monitor's output was closed, so stop reading.
        }
    }

    /** Waits until a host gets the VIP. Returns empty if that does not happen within the timeout. */
    Optional<Move> next(Duration timeout) {
        try {
            return Optional.ofNullable(arrivals.poll(timeout.toMillis(), TimeUnit.MILLISECONDS));
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        }
    }

    /** Returns the VIP moves that {@link #next} has not returned yet. */
    List<Move> all() {
        return List.copyOf(arrivals);
    }

    @Override
    public void close() {
        monitors.forEach(Process::destroy);
    }
}
