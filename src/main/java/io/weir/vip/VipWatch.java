package io.weir.vip;

import io.weir.policy.VipRole;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the VRRP roles that keepalived reports. keepalived reports a role only once, so the roles are also stored for
 * the next start of this node. What keepalived reports while no node runs waits in the FIFO.
 */
public final class VipWatch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(VipWatch.class);

    private final VipRoles roles = new VipRoles();
    private final RoleRecord record;
    private final Listener listener;
    private volatile Optional<NotifyFifo> fifo = Optional.empty();
    private Optional<Path> path = Optional.empty();

    /** Gets each change of a role. */
    public interface Listener {

        /** @param why the previous role; empty if none was known */
        void changed(String instance, VipRole role, String why);
    }

    /** @param record the file that stores the roles */
    public VipWatch(Path record, Listener listener) {
        this.record = new RoleRecord(record);
        this.listener = listener;
    }

    /** Reads this FIFO from now on. With an empty path it reads none and forgets the roles. */
    public synchronized void listen(Optional<Path> wanted) {
        if (wanted.equals(path)) {
            return;
        }
        fifo.ifPresent(NotifyFifo::close);
        path = wanted;
        roles.restore(wanted.isPresent() ? record.read() : Map.of());
        fifo = wanted.map(file -> new NotifyFifo(file, this::onLine));
    }

    /** Reads the roles that a stopped node has stored; none if there is no such file. */
    public static Map<String, VipRole> lastKnown(Path record) {
        return new RoleRecord(record).read();
    }

    /** The roles by VRRP instance; empty until keepalived reports one. */
    public Map<String, VipRole> roles() {
        return roles.all();
    }

    /** Why keepalived's reports do not arrive; empty if nothing is known against it. */
    public Optional<String> trouble() {
        return fifo.flatMap(NotifyFifo::trouble);
    }

    private void onLine(String line) {
        long before = roles.refused();
        roles.accept(line, System.currentTimeMillis()).ifPresent(change -> {
            store();
            listener.changed(change.instance(), change.role(), change.why());
        });
        if (before == 0 && roles.refused() == 1) { // log only the first: many may follow
            LOG.warn(
                    "a line in the VRRP notify FIFO is not from keepalived, or this version does not know it: '{}'",
                    printable(line));
        }
    }

    private static String printable(String line) {
        return line.replaceAll("[^\\x20-\\x7e]", "?");
    }

    private void store() {
        try {
            record.write(roles.all());
        } catch (IOException e) {
            LOG.warn("the roles are not kept for the next start of weir: {}", e.toString());
        }
    }

    @Override
    public synchronized void close() {
        fifo.ifPresent(NotifyFifo::close);
        fifo = Optional.empty();
        path = Optional.empty();
    }
}
