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
 * Locks an IP address out for a while if it tries too many different wrong API keys. IPv6 addresses are grouped by /64.
 *
 * <p>During a lockout, valid keys are rejected too, so that guessing cannot continue. A repeated wrong key counts only
 * once, so that a program with an outdated key causes no lockout.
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
     * Checks the API key of a local caller, at most 100 times per second. There is no lockout, because behind a local
     * HTTP proxy an attacker and the operator have the same address.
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
