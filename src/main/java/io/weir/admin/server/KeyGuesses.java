package io.weir.admin.server;

import io.weir.admin.server.ApiKeys.Grant;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Limits how many different wrong keys an address can try. When it has tried too many, its next keys are not looked at for a while,
 * not even right ones: otherwise guessing could go on. Others are not affected. A wrong key that is sent again counts once, because a
 * program with an old key must not keep its neighbours away. An IPv6 caller counts with its /64, of which it can use any address.
 */
final class KeyGuesses {

    /** Wrong keys at once. */
    static final int BURST = 10;

    private static final int PER_SECOND = 1;

    /** Addresses that are remembered, the latest ones. An attacker with more of them is not slowed down further by a larger number. */
    private static final int ADDRESSES = 4096;

    private static final Duration TURN = Duration.ofMillis(10);

    private final ReentrantLock turn = new ReentrantLock(true);
    private final Runnable pause;
    private final Map<IpAddress, Guesser> guessers = new LinkedHashMap<>(16, 0.75f, true) {
        private static final long serialVersionUID = 1L;

        @Override
        protected boolean removeEldestEntry(Map.Entry<IpAddress, Guesser> eldest) {
            return size() > ADDRESSES;
        }
    };

    KeyGuesses() {
        this(KeyGuesses::sleep);
    }

    /** @param pause waits as long as a turn takes */
    KeyGuesses(Runnable pause) {
        this.pause = pause;
    }

    private static final class Guesser {

        private final RequestRate rate;
        private final Deque<ByteBuffer> wrong = new ArrayDeque<>();

        Guesser(long now) {
            this.rate = new RequestRate(PER_SECOND, BURST, now);
        }

        boolean mayTry(ByteBuffer key, long now) {
            return wrong.contains(key) || rate.hasRoom(now);
        }

        void add(ByteBuffer key, long now) {
            if (!wrong.contains(key) && rate.allows(now)) {
                wrong.addFirst(key);
                if (wrong.size() > BURST) {
                    wrong.removeLast();
                }
            }
        }
    }

    /**
     * Looks at a key.
     *
     * @param now nanoseconds
     * @return the rights that it gives; empty if the caller must wait
     */
    synchronized Optional<Grant> grant(IpAddress caller, String key, ApiKeys keys, long now) {
        IpAddress network = network(caller);
        ByteBuffer digest = ByteBuffer.wrap(ApiKeys.digest(key));
        Guesser known = guessers.get(network);
        if (known != null && !known.mayTry(digest, now)) {
            return Optional.empty();
        }
        Grant grant = keys.grant(key);
        if (grant == Grant.NONE) {
            guessers.computeIfAbsent(network, _ -> new Guesser(now)).add(digest, now);
        }
        return Optional.of(grant);
    }

    /**
     * Looks at a key of a caller who must not be refused: its users share the address with the operator, and with callers behind an
     * HTTP proxy on this host. They wait for their turn instead, so that all of them together try a hundred keys a second.
     */
    Grant grantInTurn(String key, ApiKeys keys) {
        turn.lock();
        try {
            pause.run();
            return keys.grant(key);
        } finally {
            turn.unlock();
        }
    }

    private static void sleep() {
        try {
            Thread.sleep(TURN);
        } catch (InterruptedException stopped) {
            Thread.currentThread().interrupt();
        }
    }

    private static IpAddress network(IpAddress address) {
        return address.family() == Family.V4 ? address : new IpAddress(Family.V6, address.high(), 0);
    }
}
