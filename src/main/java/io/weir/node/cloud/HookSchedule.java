// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import java.util.Locale;
import java.util.Optional;

/**
 * Decides when to call the address hook. The hook is the operator's program that routes addresses to this host, for
 * example through a cloud API. It has two commands: {@code status} succeeds if the addresses are routed to this host,
 * and {@code take} routes them here. One schedule covers one list of addresses while this node is the master. Times are
 * in milliseconds.
 *
 * <pre>
 * call     result    next call
 * (start)            status, at once
 * status   success   status, after a pause
 * status   failure   take, at once
 * take     any       status, after a pause
 * </pre>
 *
 * <p>The pause starts at 1 s, because a late {@code take} of the previous master may still move the addresses away. The
 * pause then doubles up to 10 s. The calls never stop, because a split brain can also move the addresses away.
 *
 * <p>A failure does not reset the pause to 1 s. Otherwise a failing API, or two competing masters, could exhaust the
 * API's rate limit.
 *
 * <p>Two kinds of {@code take} are always verified after only 1 s: the first attempt since the start or since the
 * last successful {@code status}, and a successful attempt that follows a failed one.
 */
final class HookSchedule {

    private static final long FIRST_PAUSE_MS = 1_000;
    private static final long MAX_PAUSE_MS = 10_000;

    enum Call {
        STATUS,
        TAKE;

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private Call next = Call.STATUS;
    private long dueAt;
    private long pauseMs = FIRST_PAUSE_MS;

    /** The number of {@code take} calls since the last successful {@code status} call. */
    private int takes;

    private boolean hasTakeFailed;
    private Optional<String> failure = Optional.empty();

    HookSchedule(long now) {
        this.dueAt = now;
    }

    Optional<Call> due(long now) {
        return Optional.of(next).filter(_ -> now >= dueAt);
    }

    /**
     * Returns the hook's current error. A nonzero exit of {@code status} is no error before {@code take} has run,
     * because the addresses have not been moved yet.
     */
    Optional<String> failure() {
        return failure;
    }

    boolean verifiesTake() {
        return next == Call.STATUS && takes > 0;
    }

    /** Records the result of a hook call, and schedules the next call. {@code error} is empty for exit code 0. */
    void ended(Optional<String> error, long now) {
        if (next == Call.TAKE) {
            takes++;
            boolean verifiesSoon = takes == 1 || (hasTakeFailed && error.isEmpty());
            hasTakeFailed = error.isPresent();
            error.ifPresent(reason -> failure = Optional.of("'take' fails (" + reason + ")"));
            next = Call.STATUS;
            long pause = nextPause();
            dueAt = now + (verifiesSoon ? FIRST_PAUSE_MS : pause);
        } else if (error.isPresent()) {
            if (takes > 0 && !hasTakeFailed) {
                failure = Optional.of("'status' fails after a successful 'take' (" + error.get() + ")");
            }
            next = Call.TAKE;
            dueAt = now;
        } else {
            takes = 0;
            failure = Optional.empty();
            dueAt = now + nextPause();
        }
    }

    /** Records a hook call that ended without an exit code. This is always an error, as the routing is unknown. */
    void unanswered(String reason, long now) {
        if (next == Call.STATUS) {
            failure = Optional.of("'status' fails (" + reason + ")");
        }
        ended(Optional.of(reason), now);
    }

    private long nextPause() {
        long pause = pauseMs;
        pauseMs = Math.min(2 * pause, MAX_PAUSE_MS);
        return pause;
    }
}
