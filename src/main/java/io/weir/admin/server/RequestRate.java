package io.weir.admin.server;

/** A token bucket that limits the rate of requests. */
final class RequestRate {

    private final double tokensPerNano;
    private final int burst;
    private double tokens;
    private long lastRefillNanos;

    RequestRate(int perSecond, int burst, long nowNanos) {
        this.tokensPerNano = perSecond / 1e9;
        this.burst = burst;
        this.tokens = burst;
        this.lastRefillNanos = nowNanos;
    }

    synchronized boolean tryAcquire(long nowNanos) {
        if (!hasToken(nowNanos)) {
            return false;
        }
        tokens--;
        return true;
    }

    synchronized boolean hasToken(long nowNanos) {

        tokens = Math.min(burst, tokens + Math.max(0, nowNanos - lastRefillNanos) * tokensPerNano);
        lastRefillNanos = Math.max(lastRefillNanos, nowNanos);
        return tokens >= 1;
    }
}
