package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.stats.FlowEvent.Closed;
import io.weir.stats.FlowEvent.Opened;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * Measures how long each target takes to answer a SYN, and how long its connections last. The times come from flow
 * events, which exist only while statistics are enabled. A handshake with a retransmitted SYN is not measured, because
 * the SYN-ACK could answer either SYN.
 */
public final class Latencies {

    private static final List<Duration> HANDSHAKE_BOUNDS = Stream.of(
                    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000)
            .map(micros -> Duration.ofNanos(micros * 1_000L))
            .toList();

    private static final List<Duration> DURATION_BOUNDS = Stream.of(
                    10, 50, 100, 500, 1_000, 5_000, 10_000, 60_000, 300_000, 1_800_000, 3_600_000)
            .map(Duration::ofMillis)
            .toList();

    private final Map<Endpoint, TargetHistograms> targets = new ConcurrentHashMap<>();

    private static final class TargetHistograms {
        final Histogram handshake = new Histogram(HANDSHAKE_BOUNDS);
        final Histogram duration = new Histogram(DURATION_BOUNDS);
    }

    /**
     * @param handshake the time from the client's SYN to the target's reply, measured on this host
     * @param duration the time from a connection's establishment to its last packet
     */
    public record TargetLatencies(Distribution handshake, Distribution duration) {}

    /** Only one thread may call this at a time. */
    void add(FlowEvent event) {
        event.connection().target().ifPresent(target -> {
            switch (event) {
                case Opened opened ->
                    opened.handshake().ifPresent(time -> of(target).handshake.add(time));
                case Closed closed -> of(target).duration.add(closed.duration());
            }
        });
    }

    private TargetHistograms of(Endpoint target) {
        return targets.computeIfAbsent(target, _ -> new TargetHistograms());
    }

    public Map<Endpoint, TargetLatencies> all() {
        Map<Endpoint, TargetLatencies> all = new TreeMap<>();
        targets.forEach((target, times) ->
                all.put(target, new TargetLatencies(times.handshake.distribution(), times.duration.distribution())));
        return all;
    }

    public Map<Endpoint, Distribution> handshakes() {
        Map<Endpoint, Distribution> all = new TreeMap<>();
        targets.forEach((target, times) -> all.put(target, times.handshake.distribution()));
        return all;
    }

    public void retainTargets(Collection<Endpoint> current) {
        if (!targets.isEmpty()) {
            targets.keySet().retainAll(new HashSet<>(current));
        }
    }
}
