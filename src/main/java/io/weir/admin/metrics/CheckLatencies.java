package io.weir.admin.metrics;

import io.weir.model.ProxyTarget;
import io.weir.stats.Histogram;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The durations of each target's health checks since the node was started. Failed checks are included. */
public final class CheckLatencies {

    private static final List<Duration> BOUNDS = Stream.of(1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000)
            .map(Duration::ofMillis)
            .collect(Collectors.toUnmodifiableList()); // lets List.copyOf() in Histogram skip the copy

    private final Map<ProxyTarget, Histogram> targets = new ConcurrentHashMap<>();

    /** Only one thread may call this at a time. */
    public void add(ProxyTarget target, Duration latency) {
        targets.computeIfAbsent(target, _ -> new Histogram(BOUNDS)).add(latency);
    }

    /** Frees the histograms of removed targets, without waiting for a metrics scrape that may never come. */
    public void retainOnly(Set<ProxyTarget> present) {
        targets.keySet().retainAll(present);
    }

    <T> void forEach(Map<ProxyTarget, T> present, BiConsumer<T, Histogram> visitor) {
        int visited = 0;
        for (Map.Entry<ProxyTarget, T> target : present.entrySet()) {
            Histogram histogram = targets.get(target.getKey());
            if (histogram != null) {
                visitor.accept(target.getValue(), histogram);
                visited++;
            }
        }
        if (visited != targets.size()) {
            retainOnly(present.keySet());
        }
    }
}
