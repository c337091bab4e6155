package io.weir.engine;

import io.weir.model.Plural;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.policy.HealthTrack;
import io.weir.policy.VipRole;
import java.util.Locale;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs state changes of targets and VIPs for operators. The resulting weight changes are not logged. */
public final class NoticeLog {

    private static final Logger LOG = LoggerFactory.getLogger(NoticeLog.class);

    /** The queue of notices is large, because a host failure can affect many targets at once. */
    public static final int CAPACITY = 4096;

    private final Subscription<Notice> notices;

    private long reportedLost;

    private NoticeLog(Subscription<Notice> notices) {
        this.notices = notices;
    }

    public static void start(Scheduler scheduler, Subscription<Notice> notices) {
        scheduler.consume("notices", notices, new NoticeLog(notices)::write);
    }

    private void write(Notice notice) {
        Line line = line(notice);
        if (line.isWarning()) {
            LOG.warn(line.text());
        } else if (!line.text().isEmpty()) {
            LOG.info(line.text());
        }
        long totalLost = notices.lost();
        if (totalLost > reportedLost) {
            LOG.warn(
                    "log queue full, {} of target state not logged: see 'weir status'",
                    Plural.of(totalLost - reportedLost, "change"));
            reportedLost = totalLost;
        }
    }

    /** A log line. An empty text means that nothing is logged. */
    record Line(boolean isWarning, String text) {}

    static Line line(Notice notice) {
        return switch (notice) {
            case Notice.HealthNotice(var target, var status, var error) -> {
                boolean isDown = status == HealthTrack.Status.UNHEALTHY;
                yield new Line(isDown, "target " + target + " is " + label(status) + (isDown ? suffix(error) : ""));
            }
            case Notice.ForcedNotice(var target, var healthy) -> {
                Optional<String> forced = healthy.map(isUp -> isUp ? " is declared healthy" : " is declared unhealthy");
                yield new Line(false, "target " + target + forced.orElse(" follows its health checks again"));
            }
            case Notice.CircuitNotice(var target, CircuitStatus _, var to) -> {
                boolean isOpen = to.state() == CircuitStatus.State.OPEN;
                yield new Line(isOpen, "circuit of target " + target + " is " + label(to.state()) + suffix(to.why()));
            }
            case Notice.DrainNotice(var target, var status) -> drainLine(target, status);
            // Weight changes are not logged. Cluster membership is logged elsewhere, in MembershipChanges.
            case Notice.WeightsNotice _, Notice.MemberNotice _ -> new Line(false, "");
            case Notice.VipNotice(var instance, var role, var previous) -> {
                String text = "VRRP instance " + instance + " is in " + role.word() + " state";
                yield new Line(role instanceof VipRole.Fault, previous.isEmpty() ? text : text + ", " + previous);
            }
        };
    }

    private static Line drainLine(ProxyTarget target, DrainStatus status) {
        if (status.timeout().isZero() && status.state() == DrainStatus.State.DRAINING) {
            String command = "'weir undrain " + target.endpoint() + "'";
            return new Line(
                    true, "target " + target + " is replaced by a backup, and stays out of service until " + command);
        }
        String left = status.current() + " of " + Plural.of(status.initial(), "connection") + " left";
        boolean isWarning = status.state() == DrainStatus.State.TIMEOUT;
        return new Line(isWarning, "drain of target " + target + ": " + label(status.state()) + ", " + left);
    }

    private static String suffix(String reason) {
        return reason.isEmpty() ? "" : ": " + reason;
    }

    private static String label(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
