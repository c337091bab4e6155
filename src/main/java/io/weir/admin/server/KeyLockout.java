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
 * Stops API key guessing. After too many wrong keys, an IPv4 address or IPv6 /64 is locked out for a while.
 *
 * <p>Sending the same outdated key again and again is not guessing, so it counts only once.
 */
final class KeyLockout {

    static final int BURST = 10;

    private static final int PER_SECOND = 1;

    /**
     * Wrong API keys are counted for at most this many client addresses, to limit memory use. An attacker who has more
     * addresses can evade the lockout.
     */
    private static final int MAX_TRACKED_ADDRESSES = 4096;

    private static final Duration THROTTLE_DELAY = Duration.ofMillis(10);

    private final ReentrantLock throttle = new ReentrantLock(true);
    private final Runnable pause;
    private final LinkedHashMap<IpAddress, Attempts> byNetwork = new LinkedHashMap<>(16, 0.75f, true);

    KeyLockout() {
        this(() -> Interrupts.await(() -> Thread.sleep(THROTTLE_DELAY)));
    }

    KeyLockout(Runnable pause) {
        this.pause = pause;
    }

    private record Attempts(RequestRate rate, Deque<ByteBuffer> wrongKeys) {
        Attempts(long nowNanos) {
            this(new RequestRate(PER_SECOND, BURST, nowNanos), new ArrayDeque<>());
        }

        boolean mayTry(ByteBuffer key, long nowNanos) {
            return wrongKeys.contains(key) || rate.hasToken(nowNanos);
        }

        void add(ByteBuffer key, long nowNanos) {
            if (!wrongKeys.contains(key) && rate.tryAcquire(nowNanos)) {
                wrongKeys.addFirst(key);
                if (wrongKeys.size() > BURST) {
                    wrongKeys.removeLast();
                }
            }
        }
    }

    /** Returns the access that an API key grants. Empty if the caller is locked out for too many wrong keys. */
    synchronized Optional<Access> check(IpAddress caller, String key, ApiKeys keys, long nowNanos) {
        IpAddress network = caller.family() == Family.V4 ? caller : new IpAddress(Family.V6, caller.high(), 0);
        ByteBuffer digest = ByteBuffer.wrap(Hashes.sha256(key));
        Attempts attempts = byNetwork.get(network);
        // During a lockout, reject valid keys too. Otherwise an attacker could keep guessing.
        if (attempts != null && !attempts.mayTry(digest, nowNanos)) {
            return Optional.empty();
        }
        Access access = keys.accessOf(key);
        if (access == Access.ANYONE) {
            byNetwork.computeIfAbsent(network, _ -> new Attempts(nowNanos)).add(digest, nowNanos);
            if (byNetwork.size() > MAX_TRACKED_ADDRESSES) {
                byNetwork.pollFirstEntry();
            }
        }
        return Optional.of(access);
    }

    /**
     * Checks a local caller's API key after a short delay, to slow down guessing. Local callers share one address, so a
     * lockout would block them all.
     */
    Access checkThrottled(String key, ApiKeys keys) {
        throttle.lock();
        try {
            pause.run();
            return keys.accessOf(key);
        } finally {
            throttle.unlock();
        }
    }
}
