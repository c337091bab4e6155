package io.weir.admin.server;

import io.weir.admin.routes.Route.Access;
import io.weir.model.Hashes;
import io.weir.model.Interrupts;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Limits how many different wrong API keys one IP address can try. Beyond the limit, the address is locked out for a
 * while. The lockout also rejects valid keys, because accepting one would reveal a correct guess. Other addresses are
 * not affected. Repeating the same wrong key counts once, so that a program with an outdated key does not lock out
 * others at its address. IPv6 callers are grouped by /64.
 */
final class KeyGuesses {

    /** The number of wrong keys allowed in a burst. */
    static final int BURST = 10;

    private static final int PER_SECOND = 1;

    /**
     * The number of caller addresses that are tracked. When the table is full, the address that was seen least recently
     * is evicted. An attacker with more addresses can evade the limit, but that is true for any table size.
     */
    private static final int ADDRESSES = 4096;

    private static final Duration THROTTLE_DELAY = Duration.ofMillis(10);

    private final ReentrantLock throttle = new ReentrantLock(true);
    private final Runnable pause;
    private final LinkedHashMap<IpAddress, Guesser> guessers = new LinkedHashMap<>(16, 0.75f, true);

    KeyGuesses() {
        this(() -> Interrupts.await(() -> Thread.sleep(THROTTLE_DELAY)));
    }

    /** @param pause sleeps before each rate-limited key check; tests replace it */
    KeyGuesses(Runnable pause) {
        this.pause = pause;
    }

    private record Guesser(RequestRate rate, Deque<ByteBuffer> wrongKeys) {
        Guesser(long now) {
            this(new RequestRate(PER_SECOND, BURST, now), new ArrayDeque<>());
        }

        boolean mayTry(ByteBuffer key, long now) {
            return wrongKeys.contains(key) || rate.hasRoom(now);
        }

        void add(ByteBuffer key, long now) {
            if (!wrongKeys.contains(key) && rate.allows(now)) {
                wrongKeys.addFirst(key);
                if (wrongKeys.size() > BURST) {
                    wrongKeys.removeLast();
                }
            }
        }
    }

    /** Returns the rights that the key grants; empty if the caller is locked out. {@code now} is in nanoseconds. */
    synchronized Optional<Access> grant(IpAddress caller, String key, ApiKeys keys, long now) {
        IpAddress network = caller.family() == Family.V4 ? caller : new IpAddress(Family.V6, caller.high(), 0);
        ByteBuffer digest = ByteBuffer.wrap(Hashes.sha256(key));
        Guesser known = guessers.get(network);
        if (known != null && !known.mayTry(digest, now)) {
            return Optional.empty();
        }
        Access grant = keys.grant(key);
        if (grant == Access.ANYONE) {
            guessers.computeIfAbsent(network, _ -> new Guesser(now)).add(digest, now);
            if (guessers.size() > ADDRESSES) {
                guessers.pollFirstEntry();
            }
        }
        return Optional.of(grant);
    }

    /**
     * Checks the key of a caller on this host. Local callers are never locked out. Behind a local HTTP proxy, all users
     * share one address, so a lockout would also block the operator. Instead, the key checks of local callers are
     * queued and limited to 100 per second in total.
     */
    Access grantThrottled(String key, ApiKeys keys) {
        throttle.lock();
        try {
            pause.run();
            return keys.grant(key);
        } finally {
            throttle.unlock();
        }
    }
}
