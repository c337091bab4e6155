package io.weir.admin.server;

/** A token bucket that limits the rate of requests. */
final class RequestRate {

    private final double perNano;
    private final int burst;
    private double tokens;
    private long lastRefill;

    /** @param now the current time in nanoseconds, on the clock that is passed to {@link #allows} */
    RequestRate(int perSecond, int burst, long now) {
        this.perNano = perSecond / 1e9;
        this.burst = burst;
        this.tokens = burst;
        this.lastRefill = now;
    }

    synchronized boolean allows(long now) {
        if (!hasRoom(now)) {
            return false;
        }
        tokens--;
        return true;
    }

    /** Whether the next request would be allowed. Does not consume a token. */
    synchronized boolean hasRoom(long now) {

        tokens = Math.min(burst, tokens + Math.max(0, now - lastRefill) * perNano);
        lastRefill = Math.max(lastRefill, now);
        return tokens >= 1;
    }
}
