package io.weir.cli.render;

import io.weir.admin.routes.TrafficRoutes.VolumeView;
import io.weir.cli.render.TrafficCounters.Counters;
import java.util.Comparator;

/**
 * One row of {@code weir top}: a target's traffic in one proxy. With {@code --json}, this record is printed as JSON.
 *
 * @param effectiveWeight the target's current weight; if several routes use the target, its weight in the first route
 * @param reason the reason for the effective weight
 * @param active the number of open connections
 * @param packetsPerSec the packet rate of both directions together
 */
public record TopRow(
        String proxyName,
        String targetId,
        int effectiveWeight,
        String reason,
        long active,
        double openedPerSec,
        double failedPerSec,
        double packetsPerSec,
        double bytesToTargetPerSec,
        double bytesToClientPerSec) {

    public enum Order {
        NEW(Comparator.comparingDouble(TopRow::openedPerSec).reversed()),
        ACTIVE(Comparator.comparingLong(TopRow::active).reversed()),
        BYTES(Comparator.comparingDouble(TopRow::bytes).reversed()),
        PACKETS(Comparator.comparingDouble(TopRow::packetsPerSec).reversed()),
        TARGET(Comparator.comparing(TopRow::targetId));

        final Comparator<TopRow> comparator;

        Order(Comparator<TopRow> comparator) {
            // Break ties by name, so that equal rows do not swap places at each refresh.
            this.comparator = comparator.thenComparing(TopRow::proxyName).thenComparing(TopRow::targetId);
        }

        public char key() {
            return Character.toLowerCase(name().charAt(0));
        }
    }

    static TopRow between(TargetRow target, Counters before, Counters now, double seconds) {
        VolumeView previous = before.volume();
        VolumeView current = now.volume();
        return new TopRow(
                target.proxyName(),
                target.health().targetId(),
                target.health().effectiveWeight(),
                target.health().reason(),
                current.active(),
                rate(before.opened(), now.opened(), seconds),
                rate(before.failed(), now.failed(), seconds),
                rate(previous.packetsToTarget(), current.packetsToTarget(), seconds)
                        + rate(previous.packetsToClient(), current.packetsToClient(), seconds),
                rate(previous.bytesToTarget(), current.bytesToTarget(), seconds),
                rate(previous.bytesToClient(), current.bytesToClient(), seconds));
    }

    /** Assumes that a counter has restarted from 0 if it has decreased. */
    static double rate(long before, long now, double seconds) {
        return (now < before ? now : now - before) / seconds;
    }

    double bytes() {
        return bytesToTargetPerSec + bytesToClientPerSec;
    }
}
