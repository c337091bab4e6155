// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import java.util.Locale;
import java.util.Optional;

/**
 * Decides when the VRRP master calls the address hook for one list of addresses. Times are in milliseconds.
 *
 * <p>The hook is an operator's program that may, for example, call a cloud API. Its {@code take} command routes
 * the addresses to this host, and its {@code status} command checks that routing.
 *
 * <pre>
 * last call                                   next call
 * none                                        status, at once
 * successful status                           status, after a pause
 * failed status                               take, at once
 * first take since status began to fail       status, after 1 s
 * successful take after a failed take         status, after 1 s
 * any other take                              status, after a pause
 * </pre>
 *
 * <p>The first pause is only 1 s, because the old master's hook may still be running and take the addresses back.
 * The pause then doubles up to 10 s. It is never reset, so that repeated failures cannot exhaust the API's rate
 * limit. The checks continue forever, because a split brain can move the addresses away at any time.
 */
final class HookSchedule {

    private static final long FIRST_PAUSE_MS = 1_000;
    private static final long MAX_PAUSE_MS = 10_000;

    enum Call {
        STATUS,
        TAKE;

        String argument() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private Call nextCall = Call.STATUS;
    private long dueAt;
    private long pauseMs = FIRST_PAUSE_MS;

    /** The number of attempts to move the addresses to this host. Reset once a status call confirms the move. */
    private int takeAttempts;

    private boolean hasTakeFailed;
    private Optional<String> failure = Optional.empty();

    HookSchedule(long now) {
        this.dueAt = now;
    }

    Optional<Call> dueCall(long now) {
        return Optional.of(nextCall).filter(_ -> now >= dueAt);
    }

    /** Returns why the addresses could not be moved to this host, or empty if nothing has failed. */
    Optional<String> failure() {
        return failure;
    }

    boolean verifiesTake() {
        return nextCall == Call.STATUS && takeAttempts > 0;
    }

    /** Records the result of a hook call, and schedules the next call. {@code error} is empty for exit code 0. */
    void recordExit(Optional<String> error, long now) {
        if (nextCall == Call.TAKE) {
            takeAttempts++;
            boolean verifiesSoon = takeAttempts == 1 || (hasTakeFailed && error.isEmpty());
            hasTakeFailed = error.isPresent();
            error.ifPresent(reason -> failure = Optional.of("'take' fails (" + reason + ")"));
            nextCall = Call.STATUS;
            long pause = nextPause();
            dueAt = now + (verifiesSoon ? FIRST_PAUSE_MS : pause);
        } else if (error.isPresent()) {
            // The hook cannot confirm that the addresses are routed here, so ask it to take them. This is an error only
            // if the hook has already claimed to have taken them.
            if (takeAttempts > 0 && !hasTakeFailed) {
                failure = Optional.of("'status' fails after a successful 'take' (" + error.get() + ")");
            }
            nextCall = Call.TAKE;
            dueAt = now;
        } else {
            takeAttempts = 0;
            failure = Optional.empty();
            dueAt = now + nextPause();
        }
    }

    /** Records that the hook script timed out or did not start. We then cannot tell which host has the VIPs. */
    void recordNoResult(String reason, long now) {
        if (nextCall == Call.STATUS) {
            failure = Optional.of("'status' fails (" + reason + ")");
        }
        recordExit(Optional.of(reason), now);
    }

    private long nextPause() {
        long pause = pauseMs;
        pauseMs = Math.min(2 * pause, MAX_PAUSE_MS);
        return pause;
    }
}
