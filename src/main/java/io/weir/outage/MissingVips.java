package io.weir.outage;

import io.weir.engine.Snapshot;
import io.weir.host.HostAddresses;
import io.weir.model.IpAddress;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.model.Settings;
import io.weir.policy.VipRole;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Finds the VIPs that this host should have and does not. The data path needs no address, but neighbours ask for the MAC
 * address of one. A VIP that routers lead here needs none, and that of a backup is rightly elsewhere.
 *
 * <pre>
 * the host            had the VIP in its present role   never had it, and is in its network   else
 * is alone or master  lost; not ready                   missing                               routed
 * is anything else    elsewhere                         elsewhere                             elsewhere
 * </pre>
 */
public final class MissingVips {

    private final BooleanSupplier speaksVrrp;

    /** Where each VIP was seen last. */
    private final Map<IpAddress, Holding> held = new HashMap<>();

    /** Stays set, because keepalived takes its addresses away when it stops. */
    private boolean hasSpokenVrrp;

    /** @param masters the instances that were master, each with the time since when */
    private record Holding(String interfaceName, Map<String, VipRole> masters) {}

    /** @param speaksVrrp whether a VRRP daemon runs on this host */
    public MissingVips(BooleanSupplier speaksVrrp) {
        this.speaksVrrp = speaksVrrp;
    }

    /** @param roles by VRRP instance */
    public List<Outage> find(Snapshot snapshot, Map<String, VipRole> roles, HostAddresses host) {
        Map<String, VipRole> masters = new HashMap<>(roles);
        masters.values().removeIf(role -> !(role instanceof VipRole.Master));
        boolean isAlone = roles.isEmpty() && isAlone(snapshot.settings().orElse(Settings.DEFAULT));
        boolean needsAll = isAlone || (!roles.isEmpty() && masters.equals(roles));
        Map<IpAddress, String> vips = vips(snapshot);
        held.keySet().retainAll(vips.keySet());
        List<Outage> outages = new ArrayList<>();
        vips.forEach((vip, listening) -> {
            if (host.has(vip)) {
                held.remove(vip);
                host.answering(vip).ifPresent(name -> held.put(vip, new Holding(name, masters)));
                return;
            }
            Optional<Holding> lost = Optional.ofNullable(held.get(vip))
                    .filter(last -> isAlone
                            || (!last.masters().isEmpty()
                                    && masters.entrySet()
                                            .containsAll(last.masters().entrySet())));
            if (lost.isPresent()) {
                outages.add(lost(vip, lost.get().interfaceName(), isAlone));
            } else if (needsAll && host.isOnLink(vip)) {
                outages.add(missing(vip, listening, isAlone));
            }
        });
        return outages;
    }

    /** Whether there is no sign of another host to which the VIPs could move. */
    private boolean isAlone(Settings settings) {
        hasSpokenVrrp = hasSpokenVrrp || speaksVrrp.getAsBoolean();
        return !hasSpokenVrrp
                && settings.control().vrrpNotifyFifo().isEmpty()
                && !settings.control().cluster().enabled();
    }

    /** Each with an interface of its listener. */
    private static Map<IpAddress, String> vips(Snapshot snapshot) {
        Map<IpAddress, String> vips = new TreeMap<>();
        snapshot.proxies().stream()
                .map(status -> status.proxy().listen())
                .forEach(listen -> listen.address()
                        .ifPresent(
                                vip -> vips.putIfAbsent(vip, listen.interfaces().getFirst())));
        return vips;
    }

    private static Outage lost(IpAddress vip, String from, boolean isAlone) {
        return new Outage(
                Kind.VIP_MISSING,
                vip.toString(),
                "the VIP " + vip + " was removed from " + from + ", as systemd-networkd does at its restart: "
                        + (isAlone ? add(vip, from) : "systemctl restart keepalived"),
                true);
    }

    private static Outage missing(IpAddress vip, String listening, boolean isAlone) {
        return new Outage(
                Kind.VIP_MISSING,
                vip.toString(),
                isAlone
                        ? "this host lacks the VIP " + vip + ", so its neighbours get no answer for it: "
                                + add(vip, listening)
                        : "this host is the master and lacks the VIP " + vip
                                + ": see that keepalived's virtual_ipaddress has it, then systemctl restart keepalived");
    }

    private static String add(IpAddress vip, String interfaceName) {
        return "ip address add " + vip + "/" + vip.family().bits() + " dev " + interfaceName;
    }
}
