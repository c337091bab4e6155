package io.weir.engine;

import io.weir.model.Plural;
import io.weir.model.Subscription;
import io.weir.policy.HealthTrack;
import io.weir.policy.VipRole;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs state changes of targets and VIPs for operators. The resulting weight changes are not logged. */
public final class NoticeLog {

    private static final Logger LOG = LoggerFactory.getLogger(NoticeLog.class);

    /** The size of the queue of state changes. It is large because a host failure can affect many targets at once. */
    public static final int CAPACITY = 4096;

    private final Subscription<Notice> notices;

    private long lost;

    private NoticeLog(Subscription<Notice> notices) {
        this.notices = notices;
    }

    public static void start(Scheduler scheduler, Subscription<Notice> notices) {
        NoticeLog log = new NoticeLog(notices);
        scheduler.consume("notices", notices, notice -> {
            write(notice);
            log.logLost();
        });
    }

    private void logLost() {
        long now = notices.lost();
        if (now > lost) {
            LOG.warn("{} of targets came too fast to be logged: see 'weir status'", Plural.of(now - lost, "change"));
            lost = now;
        }
    }

    private static void write(Notice notice) {
        Line line = line(notice);
        if (line.isWarning()) {
            LOG.warn(line.text());
        } else if (!line.text().isEmpty()) {
            LOG.info(line.text());
        }
    }

    /** A log line. An empty text means that nothing is logged. */
    record Line(boolean isWarning, String text) {}

    static Line line(Notice notice) {
        return switch (notice) {
            case Notice.HealthNotice(var target, var status, var error) -> {
                boolean isWarning = status == HealthTrack.Status.UNHEALTHY;
                yield new Line(
                        isWarning, "target " + target + " is " + word(status) + (isWarning ? because(error) : ""));
            }
            case Notice.ForcedNotice(var target, var healthy) ->
                new Line(
                        false,
                        "target " + target
                                + healthy.map(is -> " is declared " + (is ? "healthy" : "unhealthy"))
                                        .orElse(" follows its health checks again"));
            case Notice.CircuitNotice(var target, var from, var to) -> {
                boolean isWarning = to.state() == CircuitStatus.State.OPEN;
                yield new Line(
                        isWarning, "circuit of target " + target + " is " + word(to.state()) + because(to.why()));
            }
            case Notice.DrainNotice(var target, var status)
            when status.timeout().isZero() && status.state() == DrainStatus.State.DRAINING ->
                new Line(
                        true,
                        "target " + target + " is replaced by a backup, and stays out until 'weir undrain "
                                + target.endpoint() + "'");
            case Notice.DrainNotice(var target, var status) -> {
                boolean isWarning = status.state() == DrainStatus.State.TIMEOUT;
                yield new Line(
                        isWarning,
                        "drain of target " + target + ": " + word(status.state()) + ", " + status.current() + " of "
                                + Plural.of(status.initial(), "connection") + " left");
            }
            // MembershipLog already logs changes of cluster members.
            case Notice.WeightsNotice _, Notice.MemberNotice _ -> new Line(false, "");
            case Notice.VipNotice(var instance, var role, var was) ->
                new Line(
                        role instanceof VipRole.Fault,
                        "VRRP instance " + instance + " is " + role.word() + " here"
                                + (was.isEmpty() ? "" : ", " + was));
        };
    }

    private static String because(String why) {
        return why.isEmpty() ? "" : ": " + why;
    }

    private static String word(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
