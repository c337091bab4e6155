package io.weir.policy;

import java.util.Locale;
import java.util.Optional;

/**
 * This node's role in one VRRP instance, as reported by keepalived. The table shows the new role for each current role
 * (row) and each state that keepalived reports (column).
 *
 * <pre>
 * current role  MASTER    BACKUP    FAULT    STOP
 * (nothing)     Master    Backup    Fault    Stopped
 * Master        stays     Backup    Fault    Stopped
 * Backup        Master    stays     Fault    Stopped
 * Fault         Master    Backup    stays    Stopped
 * Stopped       Master    Backup    Fault    stays
 * </pre>
 *
 * Every transition is allowed, because keepalived decides the role, and some of its reports may have been lost.
 */
public sealed interface VipRole {

    /** When the node entered this role, in milliseconds since 1970. */
    long since();

    /** This node has the VIPs. */
    record Master(long since) implements VipRole {}

    /** The peer has the VIPs, and this node is ready to take over. */
    record Backup(long since) implements VipRole {}

    /** This node cannot take the VIPs, because the node is not ready or one of its interfaces is down. */
    record Fault(long since) implements VipRole {}

    /** keepalived was stopped, or this VRRP instance was removed from keepalived's configuration. */
    record Stopped(long since) implements VipRole {}

    /** The states that keepalived reports. */
    enum Told {
        MASTER,
        BACKUP,
        FAULT,
        STOP;

        public static Optional<Told> of(String word) {
            return switch (word) {
                case "MASTER", "MASTER_RX_LOWER_PRI", "MASTER_PRIORITY" -> Optional.of(MASTER);
                case "BACKUP", "BACKUP_PRIORITY" -> Optional.of(BACKUP);
                case "FAULT" -> Optional.of(FAULT);
                case "STOP", "DELETED" -> Optional.of(STOP);
                default -> Optional.empty();
            };
        }
    }

    static VipRole first(Told reported, long now) {
        return switch (reported) {
            case MASTER -> new Master(now);
            case BACKUP -> new Backup(now);
            case FAULT -> new Fault(now);
            case STOP -> new Stopped(now);
        };
    }

    default Transition<VipRole> on(Told reported, long now) {
        VipRole next = first(reported, now);
        return next.getClass() == getClass() ? Transition.stayed(this) : Transition.to(next, "was " + word());
    }

    default String word() {
        return getClass().getSimpleName().toLowerCase(Locale.ROOT);
    }
}
