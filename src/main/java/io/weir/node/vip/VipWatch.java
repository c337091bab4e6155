package io.weir.node.vip;

import io.weir.engine.Notice.VipNotice;
import io.weir.linux.files.LineFile;
import io.weir.policy.VipRole;
import io.weir.policy.VipRole.Told;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the VRRP roles (such as master or backup) that keepalived writes to its notify FIFO. keepalived reports each
 * change only once, so the roles are saved for the next start. While Weir is stopped, reports queue up in the FIFO.
 *
 * <p>If keepalived starts before Weir, its reports may not arrive: keepalived may create a FIFO that Weir cannot read,
 * or find that the FIFO's directory is missing. Weir then infers the roles (see {@link Inference}). Inferred roles are
 * not saved, because after a restart they would be mistaken for reported roles.
 */
public final class VipWatch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(VipWatch.class);

    /** A line of the stored roles: the time of the last change, the role and the VRRP instance. */
    private static final Pattern STORED_ROLE = Pattern.compile("([0-9]{1,18}) ([A-Z]+) (.+)");

    private final VipRoles roles = new VipRoles();
    private final LineFile record;
    private final Consumer<VipNotice> listener;
    private final Inference inference;
    private volatile Optional<NotifyFifo> fifo = Optional.empty();
    private Optional<Path> path = Optional.empty();

    /**
     * True if keepalived reported the VRRP roles, false if they were inferred. While the FIFO is being read, lock
     * {@link #roles} before changing this field.
     */
    private volatile boolean isReported;

    private volatile Optional<String> missingReports = Optional.empty();

    /** Infers the VRRP roles when keepalived's reports are not available. */
    public interface Inference {

        /**
         * Infers the roles of the VRRP instances that report to this FIFO. An instance is missing from the map if its
         * role is unknown. Returns empty if no VRRP daemon is running.
         */
        Optional<Map<String, Told>> roles(Path fifo);
    }

    public VipWatch(LineFile record, Inference inference, Consumer<VipNotice> listener) {
        this.inference = inference;
        this.record = record;
        this.listener = listener;
    }

    /** Starts to read keepalived's notify FIFO at this path. Without a path, stops and forgets the VRRP roles. */
    public synchronized void listen(Optional<Path> wanted) {
        if (wanted.equals(path)) {
            return;
        }
        fifo.ifPresent(NotifyFifo::close);
        path = wanted;
        roles.restore(wanted.isPresent() ? lastKnown(record) : Map.of());
        isReported = !roles.all().isEmpty();
        missingReports = Optional.empty();
        fifo = wanted.map(file -> new NotifyFifo(file, this::onLine, isUnreadable -> infer(file, isUnreadable)));
    }

    /** Reads the stored VRRP roles. A missing file counts as empty, and malformed lines are skipped. */
    public static Map<String, VipRole> lastKnown(LineFile file) {
        Map<String, VipRole> roles = new HashMap<>();
        for (String text : file.text().split("\n")) {
            Matcher line = STORED_ROLE.matcher(text);
            if (line.matches()) {
                Optional<Told> reported = Told.of(line.group(2));
                reported.ifPresent(
                        word -> roles.put(line.group(3), VipRole.first(word, Long.parseLong(line.group(1)))));
            }
        }

        return roles;
    }

    static void store(LineFile file, Map<String, VipRole> roles) {
        List<String> lines = roles.entrySet().stream()
                .map(entry -> entry.getValue().since() + " " + reported(entry.getValue()) + " " + entry.getKey())
                .toList();
        file.tryWrite(lines, "the VRRP roles are not kept for the next start");
    }

    private static Told reported(VipRole role) {
        return switch (role) {
            case VipRole.Master _ -> Told.MASTER;
            case VipRole.Backup _ -> Told.BACKUP;
            case VipRole.Fault _ -> Told.FAULT;
            case VipRole.Stopped _ -> Told.STOP;
        };
    }

    /** The roles by VRRP instance; empty until keepalived reports one. */
    public Map<String, VipRole> roles() {
        return roles.all();
    }

    /** Returns why keepalived's role reports do not reach this node; empty if no problem is known. */
    public Optional<String> trouble() {
        return fifo.flatMap(NotifyFifo::trouble).or(() -> missingReports.filter(_ -> !isReported));
    }

    private void infer(Path file, boolean isUnreadable) {
        synchronized (roles) {
            if (isUnreadable && isReported) {
                isReported = false;
                store(record, Map.of());
            }
            if (isReported) {
                return;
            }
            try {
                Optional<Map<String, Told>> found = inference.roles(file);
                missingReports = found.map(_ -> "keepalived runs and reports nothing at " + file
                        + ": check that its vrrp_notify_fifo is that path, then systemctl restart keepalived");
                Map<String, Told> inferred = new TreeMap<>(found.orElse(Map.of()));
                roles.all().keySet().forEach(instance -> inferred.putIfAbsent(instance, Told.STOP));
                inferred.forEach((instance, role) -> roles.reported(instance, role, System.currentTimeMillis())
                        .ifPresent(listener));
            } catch (RuntimeException failed) { // for example, too many open files
                LOG.debug("cannot infer the VRRP roles; the next attempt follows in a second", failed);
            }
        }
    }

    private void onLine(String line) {
        long before = roles.refused();
        synchronized (roles) {
            Optional<VipNotice> change = roles.accept(line, System.currentTimeMillis());
            boolean isFirst = !isReported && roles.refused() == before;
            if (isFirst) {
                isReported = true;
            }
            if (isFirst || change.isPresent()) {
                store(record, roles.all());
            }
            change.ifPresent(listener);
        }
        if (before == 0 && roles.refused() == 1) { // log only the first bad line, because many may follow
            LOG.warn(
                    "a line in the VRRP notify FIFO is not from keepalived, or this version does not know it: '{}'",
                    printable(line));
        }
    }

    private static String printable(String line) {
        return line.replaceAll("[^\\x20-\\x7e]", "?");
    }

    @Override
    public synchronized void close() {
        fifo.ifPresent(NotifyFifo::close);
        fifo = Optional.empty();
        path = Optional.empty();
    }
}
