package io.weir.cli.render;

import io.weir.admin.routes.TrafficRoutes.VolumeView;
import java.util.Comparator;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

/**
 * One row of {@code weir top}: a target's traffic in one proxy. The components are the fields of {@code --json}.
 *
 * @param effectiveWeight the weight in the first of the proxy's groups that has the target
 * @param reason the reason for that weight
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

    /** The order of the rows. */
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

        /** Breaks ties by name, so that rows with equal values keep their places from page to page. */
        Comparator<TopRow> comparator() {
            return comparator.thenComparing(TopRow::proxyName).thenComparing(TopRow::targetId);
        }

        /** The key that selects this order. */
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
