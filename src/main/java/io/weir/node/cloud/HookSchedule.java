// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import java.util.Locale;
import java.util.Optional;

/**
 * Decides which call of the address hook comes next, and when. One schedule covers one list of addresses while this
 * node is the master. Times are in milliseconds.
 *
 * <pre>
 * call     result    next call
 * (start)            status, at once
 * status   success   status, after a pause
 * status   failure   take, at once
 * take     any       status, after a pause
 * </pre>
 *
 * The pause doubles from 1 s to 10 s. The early checks of a new master undo a {@code take} that the previous master
 * still had in flight. The periodic checks bring the addresses back from the loser of a split brain. The pause never
 * shrinks again, except to verify a {@code take} once, so neither a failing API nor two competing masters exhaust the
 * API's rate limit.
 */
final class HookSchedule {

    private static final long FIRST_PAUSE_MS = 1_000;
    private static final long MAX_PAUSE_MS = 10_000;

    enum Call {
        STATUS,
        TAKE;

        /** The first argument of the hook. */
        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private Call next = Call.STATUS;
    private long dueAt;
    private long pauseMs = FIRST_PAUSE_MS;

    /** The number of {@code take} calls since {@code status} last succeeded. */
    private int takes;

    private boolean hasTakeFailed;
    private Optional<String> failure = Optional.empty();

    HookSchedule(long now) {
        this.dueAt = now;
    }

    Optional<Call> due(long now) {
        return Optional.of(next).filter(_ -> now >= dueAt);
    }

    /** Returns the hook's current error. Before any {@code take}, a {@code status} that exits with an error is normal. */
    Optional<String> failure() {
        return failure;
    }

    /** Records the result of the call that was due. {@code error} is empty if the hook exited with 0. */
    void ended(Optional<String> error, long now) {
        if (next == Call.TAKE) {
            takes++;
            boolean verifiesSoon = takes == 1 || (hasTakeFailed && error.isEmpty());
            hasTakeFailed = error.isPresent();
            error.ifPresent(why -> failure = Optional.of("'take' fails (" + why + ")"));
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

    /** Records that the call that was due gave no exit code. For {@code status}, that is an error, not an answer. */
    void unanswered(String why, long now) {
        if (next == Call.STATUS) {
            failure = Optional.of("'status' fails (" + why + ")");
        }
        ended(Optional.of(why), now);
    }

    private long nextPause() {
        long pause = pauseMs;
        pauseMs = Math.min(2 * pause, MAX_PAUSE_MS);
        return pause;
    }
}
