package io.weir.model;

import java.time.Duration;
import java.util.Locale;

/**
 * A current problem of a node, other than a failed target. It appears in the status, the log and the metrics.
 *
 * @param subject the affected item, such as an address or a node; empty if this kind of problem can occur only once
 * @param text one line that describes the problem and its fix
 * @param unready whether the problem makes {@code GET /ready} fail
 */
public record Outage(Kind kind, String subject, String text, boolean unready) {

    /** The kinds of problem. Each has a rule in the packaged Prometheus alerts and an entry in the manual. */
    public enum Kind {
        VIP_MISSING(true, 3),
        FORWARDING_OFF(true, 2),
        NO_TARGET(true, 3),
        PROGRAM_REFUSED(true, 0),
        NO_SOURCE_PORT(true, 0),
        BGP_DOWN(false, 5),
        STANDBY(false, 0),
        TRAFFIC_ON_BACKUP(false, 0),
        ROLE_UNKNOWN(false, 3),
        PEER_DEAD(false, 0),
        HEALTH_DISPUTED(false, 0),
        STATE_NOT_STORED(false, 0),
        ACCESS_LOG_LOSS(false, 0),
        RELOAD_FAILED(false, 0),
        CONFIG_DIFFERS(false, 5),
        CONFIG_UNSAVED(false, 0),
        REVISION_REFUSED(false, 0),
        REVISION_FORK(false, 0),
        REVISION_UNCONFIRMED(false, 0),
        DISCOVERY_FAILED(false, 0),
        TARGETS_DIFFER(false, 0),
        ADDRESS_HOOK_FAILED(true, 3),
        CONNECTIONS_FAIL(true, 3),
        TABLE_FULL(false, 0);

        private final boolean stopsTraffic;
        private final int delaySeconds;

        Kind(boolean stopsTraffic, int delaySeconds) {
            this.stopsTraffic = stopsTraffic;
            this.delaySeconds = delaySeconds;
        }

        /** Whether the problem affects clients. */
        public boolean stopsTraffic() {
            return stopsTraffic;
        }

        /** Returns the delay before a problem is reported. The delay hides brief problems at startup or failover. */
        public Duration patience() {
            return Duration.ofSeconds(delaySeconds);
        }

        /** Returns the name of this kind of problem, as shown in the status, the log and the metrics. */
        public String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public Outage(Kind kind, String subject, String text) {
        this(kind, subject, text, false);
    }

    public record Ongoing(Outage outage, Duration since) {}
}
