package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.config.setup.Network.IfAddress;
import io.weir.linux.KernelException;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.BgpStatus;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.node.bgp.Announcements;
import io.weir.node.bgp.Bird;
import io.weir.node.bgp.SourcePrefixes;
import io.weir.node.host.FilterChecks;
import io.weir.node.host.Finding;
import io.weir.node.host.Finding.Level;
import io.weir.node.host.HeldVips;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.PinLock;
import io.weir.node.host.StandbyFile;
import io.weir.node.host.UnansweredAddresses;
import io.weir.node.vip.KeepalivedFile;
import io.weir.policy.VipRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/** Checks that the VIPs are assigned correctly, either statically to this host or by keepalived. */
public record VipChecks(Desired desired, List<IfAddress> addresses) {

    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    /** How many times to poll for an ARP reply. 12 polls take 1.2 s, enough for the kernel to retry once. */
    private static final int ARP_POLLS = 12;

    private static final NetworkdChecks NETWORKD = new NetworkdChecks(Path.of("/"), NetworkInterfaces::index);
    static final KeepalivedHostChecks KEEPALIVED_HOST = new KeepalivedHostChecks(Path.of("/"));

    /** @param seesProcesses whether this user can see keepalived's process */
    public List<Finding> addresses(boolean seesProcesses) {
        boolean mayComeFromVrrp = fifo().isPresent()
                || !seesProcesses
                || HeldVips.hasVrrpSocket()
                || HeldVips.keepalived().isPresent();
        List<Finding> findings = new ArrayList<>();
        Set<IpAddress> unresolved = unresolvedVips();
        vips().forEach((vip, proxy) -> {
            Optional<IfAddress> local = findLocal(vip);
            if (local.isPresent()) {
                String link = local.get().interfaceName();
                findings.add(good("this host has " + vip + " of " + proxy.name() + " on " + link));
                // Warn if systemd-networkd would remove the VIP. If keepalived's notify FIFO is configured, the
                // keepalived checks give this warning instead.
                if (fifo().isEmpty()) {
                    NETWORKD.of(vip, link, HeldVips.hasVrrpSocket()).ifPresent(findings::add);
                }
                if (fifo().isEmpty() && !HeldVips.hasVrrpSocket()) {
                    NetworkManagerChecks.ofThisHost().of(vip, link).ifPresent(findings::add);
                }
            } else if (unresolved.contains(vip)) {
                findings.add(problem(UnansweredAddresses.text(vip)));
            } else if (!mayComeFromVrrp) {
                findings.add(warning(vip + " of " + proxy.name()
                        + " is not an address of this host: unless it is routed here, ip address add " + Cidr.of(vip)
                        + " dev "
                        + proxy.listen().interfaces().stream().findFirst().orElse("IFACE")));
            }
        });
        return findings;
    }

    public List<Finding> announcements() {
        List<Cidr> sources = SourcePrefixes.of(desired);
        List<Cidr> prefixes = new Announcements(desired.settings().pinPath()).prefixes();
        List<BgpStatus.Vip> announced = prefixes.stream()
                .filter(prefix -> prefix.equals(Cidr.of(prefix.address())) && !sources.contains(prefix))
                .map(prefix -> new BgpStatus.Vip(prefix.address(), Optional.empty()))
                .toList();
        BgpStatus status = Bird.status(desired.settings().bgp(), announced, List.of());
        boolean isExported = !announced.isEmpty() && status.vips().stream().allMatch(status::isExported);
        List<Finding> findings =
                new ArrayList<>(Finding.of(isExported ? Level.WARNING : Level.PROBLEM, status.outages()));
        List<BgpStatus.Session> established = status.sessions().stream()
                .filter(BgpStatus.Session::established)
                .toList();
        established.forEach(session -> findings.add(
                good("the BGP session " + session.name() + " with " + session.neighbor() + " is established")));
        try {
            if (!established.isEmpty()) {
                Map<String, String> states =
                        Bird.bfdStates(desired.settings().bgp().controlSocket());
                established.forEach(session -> findings.add(bfd(session.neighbor(), states)));
            }
        } catch (IOException e) {
            findings.add(warning("the state of BFD is not known: " + e.getMessage()));
        }
        vips().forEach((vip, proxy) -> findings.add(
                announced.contains(new BgpStatus.Vip(vip, Optional.empty()))
                        ? good("BIRD is asked to announce " + vip + " of " + proxy.name())
                        : warning(vip + " of " + proxy.name() + " is not announced: 'weir status' shows why")));
        return findings;
    }

    private static Finding bfd(String neighbor, Map<String, String> states) {
        String state = states.getOrDefault(neighbor, "off");
        String subject = "BFD with " + neighbor + " is " + state;
        return state.equals("up")
                ? good(subject)
                : warning(subject + ", so if this host dies, the router sends it traffic until BGP's hold time ends: "
                        + (state.equals("off")
                                ? "add 'protocol bfd' and 'bfd on' to BIRD's configuration, as 'weir setup --bgp' does"
                                : "enable BFD on the router, and allow UDP port 3784"));
    }

    private Set<IpAddress> unresolvedVips() {
        if (PinLock.holderPid(desired.settings().pinPath()).isEmpty()) {
            return Set.of();
        }
        try {
            HostAddresses host = HostAddresses.read();
            UnansweredAddresses.probe(vips().keySet(), host);
            Set<IpAddress> unresolved = UnansweredAddresses.probe(vips().keySet(), host);
            for (int i = 0; i < ARP_POLLS && !unresolved.isEmpty(); i++) {
                LockSupport.parkNanos(POLL_INTERVAL.toNanos());
                unresolved = UnansweredAddresses.probe(unresolved, host);
            }
            return unresolved;
        } catch (KernelException unprivileged) {
            return Set.of();
        }
    }

    public List<Finding> keepalived(Vrrp vrrp) {
        return keepalived(vrrp, HeldVips.keepalived(), HeldVips.hasVrrpSocket(), KeepalivedFile.DEFAULT_PATH);
    }

    /** @param defaultFile the configuration to check if keepalived's process is not visible */
    List<Finding> keepalived(Vrrp vrrp, Optional<ProcessHandle> process, boolean hasVrrpSocket, Path defaultFile) {
        if (!vrrp.isUsed()) {
            return process.map(HeldVips::fileOf).map(this::compareWithoutFifo).orElse(List.of());
        }
        // Also look for keepalived's VRRP socket. In a container, the socket is visible but the process is not.
        if (process.isEmpty() && !hasVrrpSocket) {
            boolean isInstalled = Files.exists(Path.of("/usr/sbin/keepalived"));
            return List.of(problem("keepalived is not running, so this host gets no VIP: systemctl enable --now"
                    + " keepalived" + (isInstalled ? "" : ", after you install the package keepalived")));
        }
        if (process.isEmpty() && !Files.exists(defaultFile)) {
            return List.of(warning("keepalived runs, but its configuration is not visible here, so it is not "
                    + "checked: in a container, add --volume /etc/keepalived:/etc/keepalived:ro"));
        }
        KeepalivedFile file = process.map(HeldVips::fileOf).orElseGet(() -> new KeepalivedFile(defaultFile));
        List<Finding> findings = new ArrayList<>(compare(file, vrrp.roles()));
        findings.addAll(FilterChecks.ofThisHost().checkAdverts(file));
        findings.addAll(KEEPALIVED_HOST.selinux(file));
        // If keepalived's process is not visible, we may be in a container. The host's scripts and tools would then
        // wrongly appear to be missing, so skip those checks.
        if (process.isPresent()) {
            findings.addAll(KEEPALIVED_HOST.missingScripts(file));
            findings.addAll(KEEPALIVED_HOST.announcementTools(file, desired));
        }
        file.devices()
                .forEach((address, device) -> NETWORKD.of(address, device, true).ifPresent(findings::add));
        if (findings.isEmpty()) {
            findings.add(good("keepalived runs, and " + file.path() + " has all VIPs"));
        }
        readiness(file).ifPresent(findings::add);
        return findings;
    }

    /** Checks keepalived.conf when Weir's :vrrp-notify-fifo is not set. Warns if that setting is needed. */
    List<Finding> compareWithoutFifo(KeepalivedFile file) {
        boolean hasWildcardListener = desired.proxies().stream()
                .anyMatch(proxy -> proxy.listen().address().isEmpty());
        if (file.instances().keySet().stream()
                .noneMatch(address -> hasWildcardListener || vips().containsKey(address))) {
            return List.of();
        }
        List<Finding> findings = new ArrayList<>();
        vips().forEach((vip, proxy) -> {
            if (!file.instances().containsKey(vip) && findLocal(vip).isEmpty() && !vip.isLoopback()) {
                findings.add(missingVip(vip, proxy, file));
            }
        });
        findings.add(warning("weir does not know which host has the VIPs, and weir-vips cannot manage new VIPs: set"
                + " :vrrp-notify-fifo, and vrrp_notify_fifo in " + file.path() + " (docs/high-availability.md)"));
        findings.addAll(KEEPALIVED_HOST.missingScripts(file));
        findings.addAll(KEEPALIVED_HOST.selinux(file));
        readiness(file).ifPresent(findings::add);
        gratuitousArp(file).ifPresent(findings::add);
        return findings;
    }

    private static Optional<Finding> readiness(KeepalivedFile file) {
        if (file.tracksReadiness() || !file.isFullyParsed()) {
            return Optional.empty();
        }
        return Optional.of(warning("no script in " + file.path() + " runs weir-ready, so this host can take the VIPs"
                + " while it cannot forward: track it as in docs/high-availability.md, and restart keepalived"));
    }

    private boolean isOnLink(IpAddress vip) {
        return addresses.stream().anyMatch(local -> local.isOnLink(vip));
    }

    List<Finding> compare(KeepalivedFile file, Map<String, VipRole> roles) {
        List<Finding> findings = new ArrayList<>();
        vips().forEach((vip, proxy) -> {
            if (!file.instances().containsKey(vip) && !(file.runsWeirVips() && isOnLink(vip))) {
                findings.add(missingVip(vip, proxy, file));
            }
        });
        fifo().filter(fifo -> file.isFullyParsed() && !file.fifos().contains(fifo))
                .ifPresent(fifo ->
                        findings.add(warning("keepalived does not report its VRRP state to weir: add 'vrrp_notify_fifo "
                                + fifo + "' to global_defs in " + file.path() + ", and restart keepalived")));
        gratuitousArp(file).ifPresent(findings::add);
        file.instances().forEach((address, instance) -> {
            VipRole role = roles.get(instance);
            if (role == null) {
                findings.add(warning("weir does not know the role of the VRRP instance " + instance + ", so an address"
                        + " that was added by hand cannot be detected: start weir, or if it runs, see 'weir status'"));
                return;
            }
            misplaced(address, instance, role).ifPresent(findings::add);
            if (role instanceof VipRole.Fault
                    && !StandbyFile.of(desired.settings().pinPath()).exists()) {
                findings.add(
                        problem("the VRRP instance " + instance + " is in the FAULT state, so this host takes no VIP:"
                                + " 'weir ready' or 'journalctl -u keepalived' shows why"));
            }
        });
        return findings.stream().distinct().toList();
    }

    private static Optional<Finding> gratuitousArp(KeepalivedFile file) {
        return Optional.of(String.join(", ", file.withoutRefresh()))
                .filter(instances -> !instances.isEmpty())
                .map(instances -> warning("keepalived does not repeat the gratuitous ARP of " + instances
                        + ", so after a split brain neighbours may keep sending to the backup: add 'vrrp_garp_master_refresh 2'"
                        + " to global_defs in " + file.path() + " on each node, and restart keepalived"));
    }

    private Finding missingVip(IpAddress vip, Proxy proxy, KeepalivedFile file) {
        String subject = "the VIP " + vip + " of " + proxy.name();
        if (!file.isFullyParsed()) {
            return warning(subject + " is not found in " + file.path()
                    + ", whose variables and conditions weir does not expand: check that a virtual_ipaddress lists it");
        }
        String text = subject + " is missing in " + file.path()
                + ", so it does not fail over: add it to virtual_ipaddress on each node, and restart keepalived";
        return isOnLink(vip) ? problem(text) : warning(text + ", unless it is routed to a floating address");
    }

    private Optional<Finding> misplaced(IpAddress address, String instance, VipRole role) {
        String state = " although its VRRP instance " + instance + " is " + role.word();
        if (role instanceof VipRole.Master) {
            return findLocal(address).isPresent()
                    ? Optional.empty()
                    : Optional.of(problem("this host lacks " + address + state + ": systemctl restart keepalived"));
        }
        String conflict = "this host has " + address + state + ", so two hosts answer for it: ip address del ";
        return findLocal(address)
                .map(local -> problem(conflict + local.text() + ", and remove it from the network configuration"));
    }

    private Map<IpAddress, Proxy> vips() {
        Map<IpAddress, Proxy> vips = new LinkedHashMap<>();
        desired.proxies().forEach(proxy -> proxy.listen().address().ifPresent(vip -> vips.putIfAbsent(vip, proxy)));
        return vips;
    }

    private Optional<IfAddress> findLocal(IpAddress address) {
        return addresses.stream()
                .filter(local -> local.address().equals(address))
                .findFirst();
    }

    private Optional<Path> fifo() {
        return desired.settings().control().vrrpNotifyFifo();
    }
}
