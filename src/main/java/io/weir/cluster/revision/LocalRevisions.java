// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.ConfigFrame.Verdict;
import io.weir.cluster.revision.Revision.Header;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages configuration revisions on one node. It stores them, runs the newest revision that works, and rolls back a
 * revision that is not confirmed in time.
 */
public final class LocalRevisions {

    private static final Logger LOG = LoggerFactory.getLogger(LocalRevisions.class);

    /** A revision that failed to apply is retried, because the cause may be temporary, such as a DNS failure. */
    private static final long RETRY_MS = 10_000;

    private static final long REPAIR_INTERVAL_MS = 1000;

    /** A revision that this node cannot run or store. */
    public record Refusal(String id, String reason) {
        public String text() {
            return "revision " + Revision.numberOf(id) + ": " + reason;
        }
    }

    private final RevisionStore store;
    private final Runner runner;
    private final Map<String, Long> deadlines = new HashMap<>();
    private History history;
    private String running;
    private String checkedId = "";
    private Optional<String> fallback;
    private Optional<Refusal> runFailure = Optional.empty();
    private Optional<Refusal> storeFailure = Optional.empty();
    private long retryAt;
    private long repairAt;

    /** @param running the id of the revision that the node started with; empty if there is none */
    public LocalRevisions(RevisionStore store, Runner runner, String running, long now, long wallMs) {
        this.store = store;
        this.runner = runner;
        this.running = running;
        this.history = store.history();
        this.repairAt = now;
        this.fallback = store.fallback();
        for (String id : store.unreadable()) {
            if (Revision.numberOf(id) > Revision.numberOf(running)) {
                storeFailure = Optional.of(new Refusal(id, "its file is damaged, or of a later version"));
            }
        }
        store.list()
                .forEach((header, storedAt) ->
                        deadlines.put(header.id(), now + RevisionStore.millisLeft(header, storedAt, wallMs)));
    }

    History history() {
        return history;
    }

    String running() {
        return running;
    }

    Optional<Refusal> refusal() {
        return storeFailure
                .filter(refusal -> history.get(refusal.id()).isEmpty())
                .or(() -> runFailure);
    }

    /** Returns the time at which the newest revision is rolled back unless an operator confirms it. */
    Optional<Long> deadline() {
        return history.head().filter(head -> head.confirmSeconds() > 0).map(head -> deadlines.get(head.id()));
    }

    Verdict validate(Revision revision, boolean isDryRun) {
        Verdict verdict = runner.check(revision, isDryRun);
        try {
            if (verdict.refusal().isEmpty() && !isDryRun) {
                store.stage(revision);
                checkedId = revision.id();
            }
            return verdict;
        } catch (IOException e) {
            return new Verdict(revision.id(), cannotStore(e), Map.of());
        }
    }

    /** Stores a revision. Returns an error message if that fails. */
    Optional<String> add(Revision revision, long now) {
        if (history.get(revision.id()).isPresent()) {
            return Optional.empty();
        }
        try {
            store.add(revision);
        } catch (IOException e) {
            return Optional.of(cannotStore(e));
        }
        storeFailure = Optional.empty();
        history = history.with(revision.header());
        deadlines.put(revision.id(), now + 1000L * revision.header().confirmSeconds());
        return Optional.empty();
    }

    void addCommitted(Revision revision, long now) {
        add(revision, now).ifPresent(error -> storeFailure = Optional.of(new Refusal(revision.id(), error)));
    }

    private static String cannotStore(IOException e) {
        return "it cannot be stored (" + e.getMessage() + ")";
    }

    public Optional<Revision> read(String id) {
        try {
            Optional<Header> header = history.get(id);
            return header.isPresent() ? Optional.of(store.read(header.get())) : Optional.empty();
        } catch (IOException damaged) {
            LOG.warn("revision {} cannot be read: {}", id, damaged.getMessage());
            return Optional.empty();
        }
    }

    /** Applies the newest configuration revision. If that fails, falls back to an earlier revision. */
    void applyNewest(long now) {
        if (now >= repairAt) {
            repairAt = now + REPAIR_INTERVAL_MS;
            history = store.repair() ? store.history() : history;
        }
        List<Header> candidates = candidates(now);
        if (candidates.isEmpty()) {
            return;
        }
        Header newest = candidates.getFirst();
        boolean isRefused = runFailure.isPresent() && runFailure.get().id().equals(newest.id());
        if (isRefused && now < retryAt) {
            return;
        }
        runFailure = tryApply(newest).map(error -> new Refusal(newest.id(), error));
        retryAt = now + RETRY_MS;
        if (runFailure.isPresent() && !isRefused && !running.isEmpty()) {
            for (Header earlier : candidates.subList(1, candidates.size())) {
                if (earlier.number() <= Revision.numberOf(running)
                        || tryApply(earlier).isEmpty()) {
                    break;
                }
            }
        }
        cleanUp();
    }

    /**
     * Lists the revisions that this node may run, newest first. Also rolls back a revision that was not confirmed in
     * time.
     */
    private List<Header> candidates(long now) {
        if (isOverdue(now) && (runFailure.isEmpty() || now >= retryAt)) {
            Header head = history.head().orElseThrow();
            read(head.parent()).ifPresent(earlier -> addCommitted(Revision.rollbackOf(head, earlier.text()), now));
        }
        return history.chain().stream().skip(isOverdue(now) ? 1 : 0).toList();
    }

    private boolean isOverdue(long now) {
        return deadline().filter(end -> now >= end).isPresent();
    }

    private Optional<String> tryApply(Header header) {
        if (header.id().equals(running)) {
            return Optional.empty();
        }
        Optional<String> refusal = read(header.id())
                .map(this::checkAndRun)
                .orElse(Optional.of("its file is damaged: restart weir to fetch it again"));
        checkedId = "";
        running = refusal.isEmpty() ? header.id() : running;
        return refusal;
    }

    private Optional<String> checkAndRun(Revision revision) {
        String refusal = revision.id().equals(checkedId)
                ? ""
                : runner.check(revision, false).refusal();
        return refusal.isEmpty() ? runner.run(revision) : Optional.of(refusal);
    }

    private void cleanUp() {
        try {
            Optional<String> nextFallback = runFailure.map(_ -> running);
            if (!nextFallback.equals(fallback)) {
                store.fallback(nextFallback);
                fallback = nextFallback;
            }
            int floor = history.pruneLimit();
            for (Header old : history.byId().values()) {
                if (old.number() <= floor && !old.id().equals(running)) {
                    store.remove(old);
                    history = history.without(old);
                    deadlines.remove(old.id());
                }
            }
        } catch (IOException e) {
            LOG.debug("cannot prune old revisions; will retry", e);
        }
    }

    /** Applies configuration revisions to the running node. */
    public interface Runner {

        /** Checks whether the node can apply a revision. */
        Verdict check(Revision revision, boolean isDryRun);

        /** Applies a revision. On failure, the node keeps its previous configuration and the error is returned. */
        Optional<String> run(Revision revision);
    }
}
