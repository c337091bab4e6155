package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Stores facts: the health, circuit breaker and drain state of targets, which the nodes share. A fact never expires
 * while its target is configured on this node. Facts about other targets are kept for a while, because a peer with a
 * newer or older configuration may have these targets.
 *
 * <p>A fact starts to age when no node is known to have the target configured. The limits are multiples of the interval
 * between two synchronizations with a peer ({@code :push-pull-interval-ms}):
 *
 * <ul>
 *   <li>After 6 intervals ({@link #staleMs}), nodes stop sending the fact.
 *   <li>After 12 intervals, they delete it. By then, no peer is still sending it.
 * </ul>
 *
 * <p>For example, a drained target is removed from the configuration and added again within 12 intervals. The target
 * is then still drained.
 */
final class FactStore {

    /** The maximum number of entries for targets that are not configured on this node. */
    static final int UNCONFIGURED_LIMIT = 4096;

    private static final int STALE_AFTER = 6;
    private static final int CONFIRM_AFTER = 2;
    private static final int CONFIRM_LIMIT = 256;

    enum Outcome {
        CHANGED,
        KNOWN,
        NO_ROOM,
        TOO_OLD
    }

    private static final class Entry {
        private final int bucket;
        private SharedFact fact;
        private long fingerprint;
        private long lastConfigured;
        private boolean shared;

        Entry(FactKey key, SharedFact fact) {
            this.bucket = Buckets.of(FactWriter.fingerprint(key));
            this.fact = fact;
        }
    }

    private final Map<FactKey, Entry> entries = new TreeMap<>();
    private final Buckets buckets = new Buckets();
    private final long interval;
    private Set<ProxyTarget> configured = Set.of();
    private int unconfigured;

    /** @param interval the time between two synchronizations with a peer; expiry times are multiples of it */
    FactStore(Duration interval) {
        this.interval = interval.toMillis();
    }

    long staleMs() {
        return STALE_AFTER * interval;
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

    /** Merges a fact into the store. {@code ageMs} is the fact's age, as defined in the class comment. */
    Outcome put(FactKey key, SharedFact fact, long ageMs, long now) {
        Entry entry = entries.get(key);
        boolean here = isConfigured(key.target());
        if (entry == null && !here) {
            if (ageMs >= staleMs()) {
                return Outcome.TOO_OLD;
            }
            if (unconfigured >= UNCONFIGURED_LIMIT) {
                return Outcome.NO_ROOM;
            }
            unconfigured++;
        }
        SharedFact merged = entry == null ? fact : SharedFact.merge(entry.fact, fact);
        boolean isNew = entry == null || !merged.equals(entry.fact);
        Entry kept = entry == null ? new Entry(key, merged) : entry;
        if (entry == null) {
            kept.lastConfigured = now - ageMs;
            entries.put(key, kept);
        }
        kept.lastConfigured = Math.max(kept.lastConfigured, now - ageMs);
        if (isNew) {
            setShared(kept, false);
            kept.fact = merged;
            kept.fingerprint = FactWriter.fingerprint(key, merged);
        }
        setShared(kept, age(key, kept, now) < staleMs());
        return isNew ? Outcome.CHANGED : Outcome.KNOWN;
    }

    /** Replaces the set of configured targets. Returns the stored facts about the targets that are new in the set. */
    Map<FactKey, SharedFact> configured(Set<ProxyTarget> targets, long now) {
        Set<ProxyTarget> before = configured;
        configured = Set.copyOf(targets);
        unconfigured = 0;
        Map<FactKey, SharedFact> joined = new TreeMap<>();
        entries.forEach((key, entry) -> {
            boolean was = before.contains(key.target());
            boolean is = configured.contains(key.target());
            unconfigured += is ? 0 : 1;
            if (is && !was) {
                joined.put(key, entry.fact);
                setShared(entry, true);
            } else if (was && !is) {
                entry.lastConfigured = now;
            }
        });
        return joined;
    }

    void sweep(long now) {
        for (Iterator<Map.Entry<FactKey, Entry>> all = entries.entrySet().iterator(); all.hasNext(); ) {
            Map.Entry<FactKey, Entry> next = all.next();
            long age = age(next.getKey(), next.getValue(), now);
            setShared(next.getValue(), age < staleMs());
            if (age >= 2 * staleMs()) {
                all.remove();
                unconfigured--;
            }
        }
    }

    /**
     * Lists the entries whose targets seem to have been removed from every node's configuration. Such an entry will be
     * deleted unless a peer confirms that it still has the target.
     */
    List<FactKey> unconfirmed(long now) {
        return entries.entrySet().stream()
                .filter(entry -> age(entry.getKey(), entry.getValue(), now) >= CONFIRM_AFTER * interval)
                .map(Map.Entry::getKey)
                .limit(CONFIRM_LIMIT)
                .toList();
    }

    Optional<AgedFact> confirmed(FactKey key, long now) {
        return Optional.ofNullable(entries.get(key))
                .filter(entry -> age(key, entry, now) < CONFIRM_AFTER * interval)
                .map(entry -> aged(key, entry, now));
    }

    Buckets digest() {
        return buckets.copy();
    }

    /** Returns the unexpired facts in the hash buckets that {@code mask} selects. Bit n selects bucket n. */
    List<AgedFact> in(long mask, long now) {
        List<AgedFact> found = new ArrayList<>();
        entries.forEach((key, entry) -> {
            if (entry.shared && (mask >>> entry.bucket & 1) != 0) {
                found.add(aged(key, entry, now));
            }
        });
        return found;
    }

    Map<FactKey, SharedFact> configuredFacts(Predicate<FactKey> wanted) {
        return facts(key -> wanted.test(key) && isConfigured(key.target()));
    }

    Map<FactKey, SharedFact> facts(Predicate<FactKey> wanted) {
        Map<FactKey, SharedFact> found = new TreeMap<>();
        entries.forEach((key, entry) -> {
            if (wanted.test(key)) {
                found.put(key, entry.fact);
            }
        });
        return found;
    }

    AgedFact aged(FactKey key, long now) {
        return aged(key, Objects.requireNonNull(entries.get(key)), now);
    }

    private AgedFact aged(FactKey key, Entry entry, long now) {
        return new AgedFact(key, entry.fact, age(key, entry, now));
    }

    private long age(FactKey key, Entry entry, long now) {
        return isConfigured(key.target()) ? 0 : Math.max(0, now - entry.lastConfigured);
    }

    private void setShared(Entry entry, boolean is) {
        if (entry.shared != is) {
            entry.shared = is;
            buckets.toggle(entry.bucket, entry.fingerprint);
        }
    }
}
