package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.Counters;
import io.weir.linux.bpf.BpfMap;
import io.weir.stats.DataPathCounts.Place;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Counts each target's half-open flows. A drain must wait for them, because they can carry real traffic. For example, a
 * UDP flow that gets no replies counts as half-open. Not thread-safe.
 */
public final class HalfOpenTargets {

    private static final long CACHE_TTL_NANOS = 1_000_000_000L;

    /** The minimum pause after a scan, as a multiple of the scan's duration. */
    private static final int PAUSE_FACTOR = 10;

    /** How long a drain waits for the reply to a {@code :per-datagram} request, or to a packet of an unknown connection. */
    private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(3);

    /** How long a drain waits for a silent flow whose connection is stuck in its handshake, or is closing. */
    private static final Duration STALL_TIMEOUT = Duration.ofSeconds(30);

    private final BpfMap table;
    private final Jiffies jiffies;
    private final LongSupplier jiffiesClock;
    private final Counters counters;
    private final LongSupplier nanoClock;
    private Map<Place, Long> cachedCounts = Map.of();
    private long scannedAtNanos;
    private long scanDurationNanos;

    public HalfOpenTargets(BpfMaps maps, Jiffies jiffies, LongSupplier jiffiesClock, LongSupplier nanoClock) {
        this.jiffies = jiffies;
        this.jiffiesClock = jiffiesClock;
        this.nanoClock = nanoClock;
        this.scannedAtNanos = nanoClock.getAsLong() - CACHE_TTL_NANOS;
        this.table = maps.map(MapShape.FLOWS);
        this.counters = new Counters(maps);
    }

    /**
     * Counts a target's half-open flows. Call this before counting active flows. The opposite order would miss a flow
     * that becomes active in between.
     */
    public long count(int target) {
        return counters.halfOpen(target);
    }

    /**
     * Counts the half-open flows from one proxy to a target by scanning the flow table. If it is too soon for another
     * scan, returns the target's total over all proxies instead.
     */
    public long count(int proxy, int target) {
        if (count(target) == 0) {
            return 0;
        }
        long now = nanoClock.getAsLong();
        // A scan of the flow table blocks the caller, so scan at most once a second, and less often if scans are slow.
        if (now - scannedAtNanos >= CACHE_TTL_NANOS) {
            if (now - scannedAtNanos < PAUSE_FACTOR * scanDurationNanos) {
                return count(target);
            }
            cachedCounts = scan();
            scannedAtNanos = nanoClock.getAsLong();
            scanDurationNanos = scannedAtNanos - now;
        }
        return cachedCounts.getOrDefault(new Place(proxy, target), 0L);
    }

    private Map<Place, Long> scan() {
        Map<Place, Long> counts = new HashMap<>();
        long now = jiffiesClock.getAsLong();
        FlowTable.walkRecords(table, stored -> {
            if (stored.state().isHalfOpen() && !stored.isClosed() && delaysDrain(stored, now)) {
                int target = stored.getInt(FlowAbi.Flow.TARGET);
                counts.merge(new Place(stored.proxy(), target), 1L, Long::sum);
            }
            return true;
        });
        return counts;
    }

    /** Whether this half-open flow is likely enough to be a live connection that a drain must wait for it. */
    private boolean delaysDrain(StoredFlow stored, long now) {
        FlowState state = stored.state();
        boolean isPickedUp = state == FlowState.PICKED_UP || state == FlowState.PICKED_UP_FIN;
        // Any stray packet opens a picked-up flow, for example a late RST. In direct server return, no reply can show
        // that the connection exists, and the flow can stay half-open for hours.
        if (isPickedUp && stored.hasMode(FlowAbi.MODE_DSR)) {
            return false;
        }
        long idle = Jiffies.elapsed(stored.get(FlowAbi.Flow.SEEN), now);
        if (state == FlowState.PER_DATAGRAM || (isPickedUp && !hasAnswerBit(stored, FlowAbi.ANSWERED_UNPROVEN))) {
            return idle <= jiffies.of(REPLY_TIMEOUT);
        }
        return !mayHaveEnded(stored) || idle <= jiffies.of(STALL_TIMEOUT);
    }

    /** Whether the flow's connection may be over, although the flow stays in the table until its idle timeout. */
    private static boolean mayHaveEnded(StoredFlow stored) {
        boolean isUnprovenAndNotOpen = hasAnswerBit(stored, FlowAbi.ANSWERED_AWAITS_ACK | FlowAbi.ANSWERED_CLOSING);
        return switch (stored.state()) {
            // A failover while Weir is sending the PROXY header can leave the flow stuck.
            case SYN_RECEIVED -> isUnprovenAndNotOpen || stored.hasMode(FlowAbi.MODE_PROXY_V1 | FlowAbi.MODE_PROXY_V2);
            case SYN_SENT, PICKED_UP -> isUnprovenAndNotOpen;
            case PICKED_UP_FIN -> true;
            default -> false;
        };
    }

    private static boolean hasAnswerBit(StoredFlow stored, int anyOfBits) {
        return (stored.get(FlowAbi.Flow.ANSWERED) & anyOfBits) != 0;
    }
}
