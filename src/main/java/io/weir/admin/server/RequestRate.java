package io.weir.admin.server;

/** A token bucket that limits the rate of requests. */
final class RequestRate {

    private final double perNano;
    private final int burst;
    private double tokens;
    private long lastRefill;

    RequestRate(int perSecond, int burst, long nowNanos) {
        this.perNano = perSecond / 1e9;
        this.burst = burst;
        this.tokens = burst;
        this.lastRefill = nowNanos;
    }

    synchronized boolean allows(long nowNanos) {
        if (!hasRoom(nowNanos)) {
            return false;
        }
        tokens--;
        return true;
    }

    synchronized boolean hasRoom(long nowNanos) {

        tokens = Math.min(burst, tokens + Math.max(0, nowNanos - lastRefill) * perNano);
        lastRefill = Math.max(lastRefill, nowNanos);
        return tokens >= 1;
    }
}
