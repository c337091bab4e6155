package io.weir.node.vip;

import io.weir.engine.Notice.VipNotice;
import io.weir.linux.files.LineFile;
import io.weir.policy.Transition;
import io.weir.policy.VipRole;
import io.weir.policy.VipRole.Told;
import java.nio.file.Path;
import java.util.Collections;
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
 * Tracks this host's VRRP roles by reading keepalived's notify FIFO. keepalived reports each change only once, so the
 * roles are saved across restarts.
 *
 * <p>Without reports, Weir guesses the roles. Guesses are not saved, because after a restart they would be mistaken for
 * reports.
 */
public final class VipWatch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(VipWatch.class);

    /** Matches a line of the roles file: the time of the last change, the role, and the VRRP instance's name. */
    private static final Pattern STORED_ROLE = Pattern.compile("([0-9]{1,18}) ([A-Z]+) (.+)");

    /** Matches a line from keepalived's notify FIFO, such as {@code INSTANCE "clients" MASTER 100}. */
    private static final Pattern REPORT =
            Pattern.compile("(INSTANCE|GROUP) \"([^\"]{1,64})\" ([A-Z_]{1,32})( -?[0-9]{1,5})?");

    /** The maximum number of VRRP instances to track. Any writer to keepalived's FIFO could report fake ones. */
    private static final int MAX_INSTANCES = 256;

    private final LineFile rolesFile;
    private final Consumer<VipNotice> listener;
    private final Inference inference;
    private volatile Optional<NotifyFifo> fifo = Optional.empty();
    private Optional<Path> path = Optional.empty();

    /** Once the FIFO reader is running, hold this lock to change the fields below. */
    private final Object lock = new Object();

    private volatile Map<String, VipRole> roles = Map.of();
    private volatile boolean isReported; // false if the roles were inferred
    private volatile Optional<String> missingReports = Optional.empty();
    private boolean hasLoggedBadLine;

    public interface Inference {

        /** Guesses the role of each VRRP instance, where possible. Empty if no VRRP daemon is running. */
        Optional<Map<String, Told>> roles(Path fifo);
    }

    public VipWatch(LineFile rolesFile, Inference inference, Consumer<VipNotice> listener) {
        this.inference = inference;
        this.rolesFile = rolesFile;
        this.listener = listener;
    }

    /** Starts reading VRRP roles from the given FIFO, or stops if none is given. */
    public synchronized void listen(Optional<Path> newPath) {
        if (newPath.equals(path)) {
            return;
        }
        fifo.ifPresent(NotifyFifo::close);
        path = newPath;
        setRoles(newPath.isPresent() ? lastKnown(rolesFile) : Map.of());
        isReported = !roles.isEmpty();
        missingReports = Optional.empty();
        fifo = newPath.map(file -> new NotifyFifo(file, this::onLine, isUnreadable -> infer(file, isUnreadable)));
    }

    public static Map<String, VipRole> lastKnown(LineFile file) {
        Map<String, VipRole> roles = new HashMap<>();
        for (String text : file.text().split("\n")) {
            Matcher line = STORED_ROLE.matcher(text);
            if (line.matches()) {
                long since = Long.parseLong(line.group(1));
                Told.of(line.group(2)).ifPresent(word -> roles.put(line.group(3), VipRole.first(word, since)));
            }
        }

        return roles;
    }

    static void store(LineFile file, Map<String, VipRole> roles) {
        List<String> lines = roles.entrySet().stream()
                .map(entry -> entry.getValue().since() + " " + toReport(entry.getValue()) + " " + entry.getKey())
                .toList();
        file.tryWrite(lines, "the VRRP roles are not kept for the next start");
    }

    private static Told toReport(VipRole role) {
        return switch (role) {
            case VipRole.Master _ -> Told.MASTER;
            case VipRole.Backup _ -> Told.BACKUP;
            case VipRole.Fault _ -> Told.FAULT;
            case VipRole.Stopped _ -> Told.STOP;
        };
    }

    /** The roles by VRRP instance; empty until keepalived reports one. */
    public Map<String, VipRole> roles() {
        return roles;
    }

    /** Returns an error message if this node is not receiving keepalived's role reports. */
    public Optional<String> problem() {
        return fifo.flatMap(NotifyFifo::error).or(() -> missingReports.filter(_ -> !isReported));
    }

    /**
     * Guesses the VRRP roles while no reports arrive through keepalived's FIFO. That can happen if keepalived starts
     * before Weir: the FIFO may be unreadable for Weir, or its directory may not exist yet.
     */
    private void infer(Path file, boolean isUnreadable) {
        synchronized (lock) {
            if (isUnreadable && isReported) {
                isReported = false;
                store(rolesFile, Map.of());
            }
            if (isReported) {
                return;
            }
            try {
                Optional<Map<String, Told>> found = inference.roles(file);
                missingReports = found.map(_ -> "keepalived is running but writes nothing to " + file
                        + ": check that its vrrp_notify_fifo is that path, then systemctl restart keepalived");
                Map<String, Told> inferred = new TreeMap<>(found.orElse(Map.of()));
                roles.keySet().forEach(instance -> inferred.putIfAbsent(instance, Told.STOP));
                inferred.forEach((instance, role) -> update(instance, role).ifPresent(listener));
            } catch (RuntimeException e) { // for example, too many open files
                LOG.debug("cannot infer the VRRP roles; the next attempt follows in a second", e);
            }
        }
    }

    private void onLine(String line) {
        Matcher matcher = REPORT.matcher(line);
        Optional<Told> reported = matcher.matches() ? Told.of(matcher.group(3)) : Optional.empty();
        synchronized (lock) {
            boolean isValid = reported.isPresent();
            Optional<VipNotice> change = Optional.empty();
            if (isValid && matcher.group(1).equals("INSTANCE")) { // GROUP lines only duplicate INSTANCE lines
                String instance = matcher.group(2);
                forgetOthersIfRestarted(instance, reported.get());
                change = update(instance, reported.get());
                isValid = roles.containsKey(instance); // false if the MAX_INSTANCES limit was reached
            }
            if (!isValid) {
                logFirstBadLine(line);
            } else if (!isReported || change.isPresent()) {
                isReported = true;
                store(rolesFile, roles);
                change.ifPresent(listener);
            }
        }
    }

    /** Forgets stale VRRP instances when keepalived restarts, because its new configuration may not have them. */
    private void forgetOthersIfRestarted(String instance, Told reported) {
        // keepalived has restarted if it reports a running instance after all instances had stopped.
        if (reported != Told.STOP && roles.values().stream().allMatch(VipRole.Stopped.class::isInstance)) {
            VipRole current = roles.get(instance);
            setRoles(current == null ? Map.of() : Map.of(instance, current));
        }
    }

    private Optional<VipNotice> update(String instance, Told reported) {
        long now = System.currentTimeMillis();
        VipRole before = roles.get(instance);
        if (before == null) {
            return roles.size() == MAX_INSTANCES ? Optional.empty() : put(instance, VipRole.first(reported, now), "");
        }
        Transition<VipRole> next = before.on(reported, now);
        return next.isChange() ? put(instance, next.state(), next.why()) : Optional.empty();
    }

    private Optional<VipNotice> put(String instance, VipRole role, String reason) {
        Map<String, VipRole> changed = new HashMap<>(roles);
        changed.put(instance, role);
        setRoles(changed);
        return Optional.of(new VipNotice(instance, role, reason));
    }

    private void setRoles(Map<String, VipRole> next) {
        roles = Collections.unmodifiableSortedMap(new TreeMap<>(next));
    }

    private void logFirstBadLine(String line) {
        if (!hasLoggedBadLine) {
            hasLoggedBadLine = true;
            LOG.warn(
                    "a line in the VRRP notify FIFO is not from keepalived, or this version does not know it: '{}'",
                    line.replaceAll("[^\\x20-\\x7e]", "?"));
        }
    }

    @Override
    public synchronized void close() {
        fifo.ifPresent(NotifyFifo::close);
        fifo = Optional.empty();
        path = Optional.empty();
    }
}
