package io.weir.cli.render;

import io.weir.admin.routes.TrafficRoutes.VolumeView;
import java.util.Comparator;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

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

        private final Comparator<TopRow> comparator;

        Order(Comparator<TopRow> comparator) {
            this.comparator = comparator;
        }

        /** Compares rows, and breaks ties by name, so that equal rows do not swap places at each refresh. */
        Comparator<TopRow> comparator() {
            return comparator.thenComparing(TopRow::proxyName).thenComparing(TopRow::targetId);
        }

        public char key() {
            return Character.toLowerCase(name().charAt(0));
        }
    }

    static TopRow between(TargetRow before, TargetRow now, double seconds) {
        ToDoubleFunction<Function<VolumeView, Long>> rate = counter -> rate(
                before.volume().map(counter).orElse(0L),
                now.volume().map(counter).orElse(0L),
                seconds);
        return new TopRow(
                now.proxyName(),
                now.health().targetId(),
                now.health().effectiveWeight(),
                now.health().reason(),
                now.volume().map(VolumeView::active).orElse(0L),
                rate(before.opened(), now.opened(), seconds),
                rate(before.failed(), now.failed(), seconds),
                rate.applyAsDouble(VolumeView::packetsToTarget) + rate.applyAsDouble(VolumeView::packetsToClient),
                rate.applyAsDouble(VolumeView::bytesToTarget),
                rate.applyAsDouble(VolumeView::bytesToClient));
    }

    /** The per-second rate of a counter. If the counter has decreased, assumes that it restarted from 0. */
    static double rate(long before, long now, double seconds) {
        return (now < before ? now : now - before) / seconds;
    }

    double bytes() {
        return bytesToTargetPerSec + bytesToClientPerSec;
    }
}
