// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import java.util.Locale;
import java.util.Optional;

/**
 * Decides when the master calls the address hook for one list of addresses. Times are in milliseconds.
 *
 * <p>The hook is an operator's program that may, for example, call a cloud API. Its {@code take} command routes
 * the addresses to this host, and its {@code status} command checks that routing.
 *
 * <pre>
 * call     result                        next call
 * (start)                                status, at once
 * status   success                       status, after a pause
 * status   failure                       take, at once
 * take     any, on the first attempt     status, after 1 s (a successful status resets the attempt count)
 * take     success after a failed take   status, after 1 s
 * take     all other cases               status, after a pause
 * </pre>
 *
 * <p>The pause doubles from 1 s up to 10 s. It starts short, because the old master's hook may still be running.
 * Failures do not reset the pause; otherwise a failing API or two competing masters could exhaust the API's rate
 * limit. The calls never stop, because a split brain can move the addresses away at any time.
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

    /** The number of attempts to move the addresses to this host since the hook last confirmed that they are here. */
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
     * Returns the address hook's current error. Before the hook has routed the addresses to this host, its {@code
     * status} check is expected to fail, so that failure is not an error.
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

    /** Records that the hook returned no exit code. This is an error, because the VIPs could be on any host. */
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
