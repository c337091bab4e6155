package io.weir.node.problems;

import io.weir.engine.Snapshot;
import io.weir.linux.files.LineFile;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.HostListeners;
import io.weir.node.host.UnansweredAddresses;
import io.weir.policy.VipRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * Reports VIPs that this host should have but does not. The kernel does not answer ARP for such a VIP, so clients
 * in its subnet cannot reach it. The report depends on this host's VRRP role:
 *
 * <ul>
 * <li>Master or standalone: a VIP that has disappeared from the host is "lost", and fails the readiness check.
 *     Any other absent VIP is "missing" if it is on-link. (Routed VIPs need no ARP.)
 * <li>Unknown: an absent on-link VIP is reported only if no other host answers ARP or NDP for it.
 * <li>Any other role, such as backup: nothing is reported, because the VIPs belong on another host.
 * </ul>
 */
public final class MissingVips {

    private static final String VERSION = "version 1";

    private final BooleanSupplier hasVrrpSocket;
    private final BiFunction<Set<IpAddress>, HostAddresses, Set<IpAddress>> unanswered;
    private final LineFile file;
    private final Map<IpAddress, Assignment> assigned = new TreeMap<>();

    /** Whether a VRRP daemon was ever seen on this host. If so, this host is assumed to have a peer. */
    private boolean hasSeenVrrp;

    private boolean areRolesStale;

    /**
     * Records which interface had a VIP, and which VRRP instances were master at the time. This helps to tell a lost
     * VIP from a normal failover.
     */
    private record Assignment(String interfaceName, Set<String> masters) {}

    /**
     * @param hasVrrpSocket whether a VRRP daemon runs on this host
     * @param unanswered a function that finds the addresses for which no host answers ARP or NDP
     * @param file the file that stores this host's VIPs, so that a lost VIP is noticed after a restart
     * @param isResumed whether this process took over a running data path; if not, the file is stale and ignored
     */
    public MissingVips(
            BooleanSupplier hasVrrpSocket,
            BiFunction<Set<IpAddress>, HostAddresses, Set<IpAddress>> unanswered,
            LineFile file,
            boolean isResumed) {
        this.hasVrrpSocket = hasVrrpSocket;
        this.unanswered = unanswered;
        this.file = file;
        List<String> lines = file.lines();
        if (isResumed && lines.indexOf(VERSION) == 0) {
            restore(lines.subList(1, lines.size()));
        }
    }

    private void restore(List<String> lines) {
        try {
            for (String line : lines) {
                List<String> fields = List.of(line.split("\t", -1));
                Set<String> masters = Set.copyOf(fields.subList(2, fields.size()));
                assigned.put(IpAddress.parse(fields.getFirst()), new Assignment(fields.get(1), masters));
            }
        } catch (IllegalArgumentException | IndexOutOfBoundsException damaged) {
            assigned.clear();
        }
    }

    private void store(HostAddresses host) {
        List<String> lines = new ArrayList<>(List.of(VERSION));
        assigned.forEach((vip, last) -> {
            if (host.isOnLink(vip)) { // skip routed VIPs, which work without being assigned to this host
                lines.add((vip + "\t" + last.interfaceName() + "\t" + String.join("\t", last.masters())).strip());
            }
        });
        file.update(lines, "the next start will not notice a lost VIP");
    }

    /** @param reported the roles that keepalived reported, by VRRP instance */
    public List<Outage> find(Snapshot snapshot, Map<String, VipRole> reported, HostAddresses host) {
        Settings settings = snapshot.settings().orElse(Settings.DEFAULT);
        if (reported.isEmpty() && settings.bgp().enabled()) {
            return List.of(); // with BGP, the VIPs are routed to this host and need not be assigned to it
        }
        boolean isVrrpRunning = hasVrrpSocket.getAsBoolean();
        hasSeenVrrp |= isVrrpRunning;
        areRolesStale = hasSeenVrrp
                && !isVrrpRunning
                && reported.values().stream()
                        .anyMatch(role -> role instanceof VipRole.Master || role instanceof VipRole.Backup);
        Map<String, VipRole> roles = areRolesStale ? Map.of() : reported;
        Set<String> masters = roles.entrySet().stream()
                .filter(role -> role.getValue() instanceof VipRole.Master)
                .map(role -> role.getValue().since() + " " + role.getKey())
                .collect(Collectors.toSet());
        boolean mayHavePeer = hasSeenVrrp
                || settings.control().vrrpNotifyFifo().isPresent()
                || settings.control().cluster().enabled();
        boolean isStandalone = roles.isEmpty() && !mayHavePeer;
        boolean needsAll = isStandalone || (!roles.isEmpty() && masters.size() == roles.size());
        Map<IpAddress, String> vips = vips(snapshot);
        assigned.keySet().retainAll(vips.keySet());
        List<Outage> outages = new ArrayList<>();
        vips.forEach((vip, device) -> {
            if (host.has(vip)) {
                assigned.remove(vip);
                host.interfaceOf(vip).ifPresent(name -> assigned.put(vip, new Assignment(name, masters)));
                return;
            }
            Assignment last = assigned.get(vip);
            if (last != null && (isStandalone || (!last.masters().isEmpty() && masters.containsAll(last.masters())))) {
                outages.add(lost(vip, last.interfaceName(), isStandalone));
            } else if (needsAll && host.isOnLink(vip)) {
                outages.add(missing(vip, device, isStandalone));
            }
        });
        if (roles.isEmpty() && !isStandalone) {
            for (IpAddress vip : unanswered.apply(vips.keySet(), host)) {
                outages.add(new Outage(Kind.VIP_MISSING, vip.toString(), UnansweredAddresses.text(vip)));
            }
        }
        store(host);
        return outages;
    }

    public Optional<String> staleRoles() {
        return Optional.of("keepalived has exited without reporting it, so the roles are out of date"
                        + " and this host neither takes nor gives up a VIP: systemctl restart keepalived")
                .filter(_ -> areRolesStale);
    }

    private static Map<IpAddress, String> vips(Snapshot snapshot) {
        Map<IpAddress, String> vips = new TreeMap<>();
        HostListeners.expand(snapshot.proxies().stream().map(Snapshot.ProxyStatus::proxy))
                .map(Proxy::listen)
                .filter(listen ->
                        listen.address().isPresent() && !listen.interfaces().isEmpty())
                .forEach(listen -> vips.putIfAbsent(
                        listen.address().get(), listen.interfaces().getFirst()));
        return vips;
    }

    private static Outage lost(IpAddress vip, String device, boolean isStandalone) {
        String text =
                "the VIP " + vip + " was removed from " + device + ", as systemd-networkd or NetworkManager may do: "
                        + (isStandalone ? addCommand(vip, device) : "systemctl restart keepalived");
        return new Outage(Kind.VIP_MISSING, vip.toString(), text, true);
    }

    private static Outage missing(IpAddress vip, String device, boolean isStandalone) {
        String text = isStandalone
                ? "this host lacks the VIP " + vip + ", so its neighbours get no answer for it: "
                        + addCommand(vip, device)
                : "this host is the master and lacks the VIP " + vip
                        + ": check that keepalived's virtual_ipaddress lists it, then systemctl restart keepalived";
        return new Outage(Kind.VIP_MISSING, vip.toString(), text);
    }

    private static String addCommand(IpAddress vip, String interfaceName) {
        return "ip address add " + Cidr.of(vip) + " dev " + interfaceName;
    }
}
