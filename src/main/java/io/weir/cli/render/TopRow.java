package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Comparator;

/**
 * The traffic of a target of a proxy, per second.
 *
 * @param weight effective weight in the first of the proxy's groups that has the target
 * @param reason of this weight
 * @param active open connections
 * @param opened new connections
 * @param failed failed connection attempts
 * @param packets in both directions
 */
public record TopRow(
        String proxy,
        String target,
        int weight,
        String reason,
        long active,
        double opened,
        double failed,
        double packets,
        double bytesToTarget,
        double bytesToClient) {

    /** The order of the rows. */
    public enum Order {
        NEW(Comparator.comparingDouble(TopRow::opened).reversed()),
        ACTIVE(Comparator.comparingLong(TopRow::active).reversed()),
        BYTES(Comparator.comparingDouble(TopRow::bytes).reversed()),
        PACKETS(Comparator.comparingDouble(TopRow::packets).reversed()),
        TARGET(Comparator.comparing(TopRow::target));

        private final Comparator<TopRow> comparator;

        Order(Comparator<TopRow> comparator) {
            this.comparator = comparator;
        }

        /** The comparator. Rows with equal values keep their places from page to page. */
        Comparator<TopRow> comparator() {
            return comparator.thenComparing(TopRow::proxy).thenComparing(TopRow::target);
        }

        /** The key that selects this order. */
        public char key() {
            return Character.toLowerCase(name().charAt(0));
        }
    }

    /**
     * @param before row of the target in the earlier sample, as {@link TargetRows}
     * @param now its row in the later sample
     */
    static TopRow between(JsonNode before, JsonNode now, double seconds) {
        return new TopRow(
                now.path("proxy-name").asText(),
                now.path("target-id").asText(),
                now.path("effective-weight").asInt(),
                now.path("reason").asText(),
                now.path("volume").path("active").asLong(),
                rate(before.path("opened"), now.path("opened"), seconds),
                rate(before.path("failed"), now.path("failed"), seconds),
                rate(before, now, "packets-to-target", seconds) + rate(before, now, "packets-to-client", seconds),
                rate(before, now, "bytes-to-target", seconds),
                rate(before, now, "bytes-to-client", seconds));
    }

    private static double rate(JsonNode before, JsonNode now, String counter, double seconds) {
        return rate(before.path("volume").path(counter), now.path("volume").path(counter), seconds);
    }

    /** The rate of a counter. If the counter has decreased, it has started again at 0. */
    static double rate(JsonNode before, JsonNode now, double seconds) {
        long more = now.asLong() - before.asLong();
        return (more < 0 ? now.asLong() : more) / seconds;
    }

    double bytes() {
        return bytesToTarget + bytesToClient;
    }

    ObjectNode json() {
        return JsonNodeFactory.instance
                .objectNode()
                .put("proxy-name", proxy)
                .put("target-id", target)
                .put("effective-weight", weight)
                .put("reason", reason)
                .put("active", active)
                .put("opened-per-sec", opened)
                .put("failed-per-sec", failed)
                .put("packets-per-sec", packets)
                .put("bytes-to-target-per-sec", bytesToTarget)
                .put("bytes-to-client-per-sec", bytesToClient);
    }
}
