package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Stores the target state that the nodes share: health, circuit breakers and drains.
 *
 * <p>After all nodes have removed a target, they first stop sending its state, and delete the state only later. Without
 * this delay, a node that has just deleted the state could receive it again from a peer.
 */
final class FactStore {

    static final int UNCONFIGURED_LIMIT = 4096;

    private static final int STALE_AFTER_INTERVALS = 6;
    private static final int CONFIRM_AFTER_INTERVALS = 2;
    private static final int CONFIRM_LIMIT = 256;

    /**
     * How long to remember that a removed target's drain or health override was cancelled. If the target is added again, a
     * peer that was down during the cancellation would otherwise restore the old state on all nodes.
     */
    static final Duration CANCELLATION_RETENTION = Duration.ofDays(30);

    /** Leaves most of {@link #UNCONFIGURED_LIMIT} for targets that peers still use. */
    static final int CANCELLATION_LIMIT = UNCONFIGURED_LIMIT / 4;

    enum Outcome {
        CHANGED,
        KNOWN,
        NO_ROOM,
        TOO_OLD
    }

    private static final class Entry {
        private final FactKey key;
        private final int bucket;
        private SharedFact fact;
        private long fingerprint;
        private long lastConfigured = Long.MIN_VALUE;
        private boolean shared;

        Entry(FactKey key, SharedFact fact) {
            this.key = key;
            this.bucket = Buckets.of(FactWriter.fingerprint(key));
            this.fact = fact;
        }
    }

    private final Map<FactKey, Entry> entries = new TreeMap<>();
    private final long interval;
    private Set<ProxyTarget> configured = Set.of();
    private int unconfigured;

    long overflows;

    /** @param interval how often this node synchronizes with a peer. An entry is stale after 6 intervals */
    FactStore(Duration interval) {
        this.interval = interval.toMillis();
    }

    long staleMs() {
        return STALE_AFTER_INTERVALS * interval;
    }

    Optional<SharedFact> get(FactKey key) {
        return Optional.ofNullable(entries.get(key)).map(entry -> entry.fact);
    }

    int size() {
        return entries.size();
    }

    boolean isConfigured(ProxyTarget target) {
        return configured.contains(target);
    }

    Outcome put(FactKey key, SharedFact fact, long ageMs, long now) {
        Entry entry = entries.get(key);
        if (entry == null && !isConfigured(key.target())) {
            if (ageMs >= staleMs()) {
                return Outcome.TOO_OLD;
            }
            if (unconfigured >= UNCONFIGURED_LIMIT) {
                overflows++;
                return Outcome.NO_ROOM;
            }
            unconfigured++;
        }
        SharedFact merged = entry == null ? fact : SharedFact.merge(entry.fact, fact);
        boolean isChanged = entry == null || !merged.equals(entry.fact);
        if (entry == null) {
            entry = new Entry(key, merged);
            entries.put(key, entry);
        }
        entry.lastConfigured = Math.max(entry.lastConfigured, now - ageMs);
        if (isChanged) {
            entry.fact = merged;
            entry.fingerprint = FactWriter.fingerprint(key, merged);
        }
        entry.shared = ageMs(entry, now) < staleMs();
        return isChanged ? Outcome.CHANGED : Outcome.KNOWN;
    }

    /** Sets the configured targets. Returns any shared state that is already stored for the newly added targets. */
    Map<FactKey, SharedFact> setTargets(Set<ProxyTarget> targets, long now) {
        Set<ProxyTarget> before = configured;
        configured = Set.copyOf(targets);
        unconfigured = 0;
        Map<FactKey, SharedFact> added = new TreeMap<>();
        entries.forEach((key, entry) -> {
            boolean wasConfigured = before.contains(key.target());
            boolean isConfigured = configured.contains(key.target());
            unconfigured += isConfigured ? 0 : 1;
            if (isConfigured && !wasConfigured) {
                added.put(key, entry.fact);
                entry.shared = true;
            } else if (wasConfigured && !isConfigured) {
                entry.lastConfigured = now;
            }
        });
        return added;
    }

    void sweep(long now) {
        List<Entry> expired = new ArrayList<>();
        for (Entry entry : entries.values()) {
            entry.shared = ageMs(entry, now) < staleMs();
            if (isExpired(entry, now)) {
                expired.add(entry);
            }
        }
        expired.sort(Comparator.comparingLong(entry -> ageMs(entry, now)));
        int retained = 0;
        for (Entry entry : expired) {
            if (retained < CANCELLATION_LIMIT
                    && isCancellation(entry.fact)
                    && ageMs(entry, now) < CANCELLATION_RETENTION.toMillis()) {
                retained++;
            } else {
                entries.remove(entry.key);
                unconfigured--;
            }
        }
    }

    private boolean isExpired(Entry entry, long now) {
        return ageMs(entry, now) >= 2 * staleMs();
    }

    private static boolean isCancellation(SharedFact fact) {
        return fact instanceof SharedFact.Drain drain && !drain.isDrained()
                || fact instanceof SharedFact.Forced forced && forced.healthy().isEmpty();
    }

    /**
     * Returns the keys of entries that will soon expire. An entry about an unknown target expires unless a peer
     * confirms that the target still exists.
     */
    List<FactKey> unconfirmed(long now) {
        return entries.values().stream()
                .filter(entry -> ageMs(entry, now) >= CONFIRM_AFTER_INTERVALS * interval && !isExpired(entry, now))
                .map(entry -> entry.key)
                .limit(CONFIRM_LIMIT)
                .toList();
    }

    Optional<AgedFact> confirmed(FactKey key, long now) {
        return Optional.ofNullable(entries.get(key))
                .filter(entry -> ageMs(entry, now) < CONFIRM_AFTER_INTERVALS * interval)
                .map(entry -> aged(entry, now));
    }

    Buckets digest() {
        long[] buckets = new long[Buckets.COUNT];
        for (Entry entry : entries.values()) {
            buckets[entry.bucket] ^= entry.shared ? entry.fingerprint : 0;
        }
        return new Buckets(buckets);
    }

    List<AgedFact> inBuckets(long bucketMask, long now) {
        return entries.values().stream()
                .filter(entry -> entry.shared && (bucketMask >>> entry.bucket & 1) != 0)
                .map(entry -> aged(entry, now))
                .toList();
    }

    Map<FactKey, SharedFact> configuredFacts(Predicate<FactKey> filter) {
        return facts(key -> filter.test(key) && isConfigured(key.target()));
    }

    Map<FactKey, SharedFact> facts(Predicate<FactKey> filter) {
        Map<FactKey, SharedFact> result = new TreeMap<>();
        entries.forEach((key, entry) -> {
            if (filter.test(key)) {
                result.put(key, entry.fact);
            }
        });
        return result;
    }

    AgedFact aged(FactKey key, long now) {
        return aged(Objects.requireNonNull(entries.get(key)), now);
    }

    private AgedFact aged(Entry entry, long now) {
        return new AgedFact(entry.key, entry.fact, ageMs(entry, now));
    }

    private long ageMs(Entry entry, long now) {
        return isConfigured(entry.key.target()) ? 0 : Math.max(0, now - entry.lastConfigured);
    }
}
