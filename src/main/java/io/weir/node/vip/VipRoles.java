package io.weir.node.vip;

import io.weir.engine.Notice.VipNotice;
import io.weir.policy.Transition;
import io.weir.policy.VipRole;
import io.weir.policy.VipRole.Told;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The role of each VRRP instance, as keepalived reports it in lines like {@code INSTANCE "clients" MASTER 100}. Only
 * one thread at a time may call {@link #accept}. Any thread may read the roles.
 */
final class VipRoles {

    /** A cap on the tracked VRRP instances, because any writer to keepalived's notify FIFO can invent new ones. */
    private static final int MAX_INSTANCES = 256;

    private static final Pattern LINE =
            Pattern.compile("(INSTANCE|GROUP) \"([^\"]{1,64})\" ([A-Z_]{1,32})( -?[0-9]{1,5})?");

    private volatile SortedMap<String, VipRole> roles = Collections.emptySortedMap();
    private volatile long refused;

    Map<String, VipRole> all() {
        return roles;
    }

    /** Counts the ignored lines from keepalived: malformed lines, and lines for instances beyond MAX_INSTANCES. */
    long refused() {
        return refused;
    }

    void restore(Map<String, VipRole> known) {
        roles = Collections.unmodifiableSortedMap(new TreeMap<>(known));
    }

    /** Parses a keepalived notification into a role change. GROUP lines duplicate INSTANCE lines and are ignored. */
    Optional<VipNotice> accept(String line, long now) {
        Matcher words = LINE.matcher(line);
        Optional<Told> reported = words.matches() ? Told.of(words.group(3)) : Optional.empty();
        if (reported.isEmpty()) {
            countRefused();
            return Optional.empty();
        }
        if (words.group(1).equals("GROUP")) {
            return Optional.empty();
        }
        String instance = words.group(2);
        if (reported.get() != Told.STOP && roles.values().stream().allMatch(VipRole.Stopped.class::isInstance)) {
            // keepalived has restarted and now reports all its instances. Forget the old instances, because its
            // configuration may have changed.
            VipRole known = roles.get(instance);
            restore(known == null ? Map.of() : Map.of(instance, known));
        }
        return reported(instance, reported.get(), now);
    }

    Optional<VipNotice> reported(String instance, Told reported, long now) {
        VipRole before = roles.get(instance);
        if (before == null) {
            if (roles.size() == MAX_INSTANCES) {
                countRefused();
                return Optional.empty();
            }
            return Optional.of(put(instance, VipRole.first(reported, now), ""));
        }
        Transition<VipRole> transition = before.on(reported, now);
        return transition.isChange()
                ? Optional.of(put(instance, transition.state(), transition.why()))
                : Optional.empty();
    }

    private VipNotice put(String instance, VipRole role, String why) {
        SortedMap<String, VipRole> changed = new TreeMap<>(roles);
        changed.put(instance, role);
        roles = Collections.unmodifiableSortedMap(changed);
        return new VipNotice(instance, role, why);
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // only one thread at a time calls this method
    private void countRefused() {
        refused++;
    }
}
