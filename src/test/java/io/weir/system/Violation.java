// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** Thrown when an invariant is violated. The message starts with the name of the affected service, if there is one. */
final class Violation extends RuntimeException {

    private static final long serialVersionUID = 1;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    enum Invariant {
        /** An established connection stays on its server and loses no data, except in documented cases. */
        CONNECTIONS_SURVIVE,
        /** When a connection ends, both the client and the server notice. */
        BOTH_ENDS_SEE_CLOSE,
        /** New connections succeed. An event such as a node failure may disrupt them, but only for a limited time. */
        NEW_CONNECTIONS_SUCCEED,
        /** The number of connections that Weir reports equals the number of open sockets on the servers. */
        COUNTS_MATCH,
        /** A drain completes when its last connection has ended, and not before. */
        DRAINS_COMPLETE,
        DENIED_ARE_NOT_SERVED,
        CLIENT_ADDRESS_IS_CORRECT,
        /**
         * A connection goes to a server of its route. That server must not be drained, down, removed or an inactive
         * backup.
         */
        SERVER_IS_ELIGIBLE,
        PERSISTENCE_HOLDS,
        /** With {@code :per-datagram}, the datagrams of one client socket are spread over all servers of its route. */
        DATAGRAMS_SPREAD,
        /**
         * With {@code :on-idle :reset}, both ends of a connection get an RST after the idle timeout. Premature resets
         * are reported under {@link #CONNECTIONS_SURVIVE}.
         */
        IDLE_CONNECTIONS_ARE_RESET,
        EXPLAIN_AGREES,
        NO_FALSE_OUTAGE,
        /** If all connections of a proxy fail, a node reports an outage of that proxy. */
        OUTAGES_ARE_REPORTED,
        /** If a node refuses to reload or start because of a damaged file, its error message names that file. */
        ERRORS_NAME_THE_FILE,
        /** Routine operations work: nodes start, find each other, notice failures and accept commands. */
        OPERATIONS_SUCCEED;

        Violation violated(String message) {
            return new Violation(this, message);
        }

        /** Polls {@code problem} until it returns empty. Throws a {@link Violation} on timeout. */
        void await(Duration timeout, Supplier<Optional<String>> problem) {
            long deadline = System.nanoTime() + timeout.toNanos();
            while (true) {
                // Always poll once more after the deadline. A slow poll that began earlier could report a problem that
                // has since gone away.
                boolean isLastAttempt = System.nanoTime() > deadline;
                Optional<String> message = problem.get();
                if (message.isEmpty()) {
                    return;
                }
                if (isLastAttempt) {
                    throw violated(message.get() + " (after " + timeout.toSeconds() + " s)");
                }
                LockSupport.parkNanos(POLL_INTERVAL.toNanos());
            }
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', ' ');
        }
    }

    final Invariant invariant;

    private Violation(Invariant invariant, String message) {
        super(message);
        this.invariant = invariant;
    }

    static Optional<String> unless(boolean condition, String problem) {
        return condition ? Optional.empty() : Optional.of(problem);
    }

    @Override
    public String toString() {
        return "\"" + invariant + "\" is violated: " + getMessage();
    }
}
