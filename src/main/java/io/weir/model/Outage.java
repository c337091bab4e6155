package io.weir.model;

import java.time.Duration;
import java.util.Locale;

/**
 * Something that is wrong on a node at present, and that no single target explains. The status, the log and the metrics
 * name every outage.
 *
 * @param subject tells it from others of its kind, such as an address or a node; empty if there can be only one
 * @param text one line: what is wrong, and what to do
 * @param unready whether {@code GET /ready} fails because of it
 */
public record Outage(Kind kind, String subject, String text, boolean unready) {

    /** Each kind has an alert in the package's rules and a row in the manual. */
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
        REVISION_UNCONFIRMED(false, 0);

        private final boolean stopsTraffic;
        private final int patienceSeconds;

        Kind(boolean stopsTraffic, int patienceSeconds) {
            this.stopsTraffic = stopsTraffic;
            this.patienceSeconds = patienceSeconds;
        }

        /** Whether clients notice it. */
        public boolean stopsTraffic() {
            return stopsTraffic;
        }

        /** How long it must last before it is named, because a start or a failover looks the same for a moment. */
        public Duration patience() {
            return Duration.ofSeconds(patienceSeconds);
        }

        /** The name in the status, the log and the metrics. */
        public String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** An outage with which the node stays ready. */
    public Outage(Kind kind, String subject, String text) {
        this(kind, subject, text, false);
    }

    /** An outage, and how long it has lasted. */
    public record Ongoing(Outage outage, Duration since) {}
}
