// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import io.weir.admin.ManagedNode;
import io.weir.engine.RefusedException;
import io.weir.engine.Scheduler;
import io.weir.model.BgpStatus;
import io.weir.model.ControlPlane;
import io.weir.model.Interrupts;
import io.weir.model.Outage;
import io.weir.model.Settings;
import io.weir.node.bgp.Announcements;
import io.weir.node.bgp.Announcer;
import io.weir.node.cloud.AddressHook;
import io.weir.node.cloud.MasterAddresses;
import io.weir.node.host.HeldVips;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.ReadyFile;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StandbyFile;
import io.weir.node.host.VipFile;
import io.weir.node.peers.ClusterService;
import io.weir.node.peers.RevisionService;
import io.weir.policy.VipRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether this node may hold the VIPs, and informs keepalived and BIRD. Also hands the VIPs to a peer when the
 * node enters standby.
 */
final class VipReadiness implements ManagedNode.Standby, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(VipReadiness.class);

    /**
     * The timeout for each step of entering standby. It must cover 3 runs of keepalived's check script, because
     * keepalived releases the VIPs only after 3 failures.
     */
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    private final Node node;
    private final Path pinPath;
    private final StandbyFile file;
    private final VipFile vipFile;
    private final Announcer announcer;
    private final AddressHook hook;
    private final Scheduler scheduler = new Scheduler();
    private volatile Optional<ReadyFile> readyFile = Optional.empty();

    private volatile boolean isStandby;

    /** True while this node switches to standby. It tells the peers not to hand their VIPs to this node. */
    private volatile boolean isEnteringStandby;

    VipReadiness(Node node, Path pinPath) {
        this.node = node;
        this.pinPath = pinPath;
        this.file = StandbyFile.of(pinPath);
        this.isStandby = file.exists();
        this.vipFile = new VipFile(
                pinPath,
                node::status,
                this::nodeAddresses,
                node.dataplane::sourcesInUse,
                node.dataplane::wasSourceRequested);
        this.announcer = new Announcer(pinPath, node::status, this::notReadyReason);
        MasterAddresses masterAddresses = new MasterAddresses(
                node::vipRoles,
                HeldVips::hasVrrpSocket,
                HostAddresses::read,
                this::nodeAddresses,
                vipFile::removedSourcesInUse,
                System.currentTimeMillis());
        this.hook = new AddressHook(
                () -> node.status().desired().filter(_ -> !isStandby),
                masterAddresses,
                pinPath,
                moved -> node.clusterService.ifPresent(peers -> peers.addressesRouted(moved)),
                node.dataplane::writeAddressMoveEnd);
        node.clusterService.ifPresent(peers -> peers.setOutOfService(this::isOutOfService));
        node.metrics().addBgp(announcer::status);
        node.outages.addSingle(Outage.Kind.ADDRESS_HOOK_FAILED, hook::failure);
        node.outages.add(Outage.Kind.BGP_DOWN, () -> bgp().outages());
        Outage standby = new Outage(Outage.Kind.STANDBY, "", StandbyFile.REASON, true);
        node.outages.add(Outage.Kind.STANDBY, () -> isStandby ? List.of(standby) : List.of());
    }

    synchronized void start() {
        vipFile.start(scheduler);
        readyFile = Optional.of(
                new ReadyFile(pinPath, node::status, this::startupBlocker, this::vipBlocker, this::waitIfCopyingFlows));
        scheduler.every("bgp", Announcer.INTERVAL, announcer::poll);
        scheduler.loop("address-hook", hook::callIfDue);
        node.outages.poll();
    }

    private Optional<String> startupBlocker() {
        return node.clusterService.flatMap(ClusterService::syncBlocker).or(node.probes::startupBlocker);
    }

    private boolean waitIfCopyingFlows(Duration limit) throws InterruptedException {
        return node.clusterService.isPresent() && node.clusterService.get().waitIfCopyingFlows(limit);
    }

    private Optional<String> vipBlocker() {
        if (isStandby) {
            return Optional.of(StandbyFile.REASON);
        }
        return node.forwarding
                .totalFailure()
                .or(() -> node.sharedConfig.revisions().flatMap(RevisionService::vipBlocker));
    }

    private ControlPlane control() {
        return node.status().settings().orElse(Settings.DEFAULT).control();
    }

    private Set<String> nodeAddresses() {
        Set<String> hosts = new HashSet<>();
        control().cluster().seeds().forEach(seed -> hosts.add(seed.host()));
        node.clusterService.ifPresent(peers -> peers.membership()
                .members()
                .forEach(member -> hosts.add(member.address().host())));
        return hosts;
    }

    BgpStatus bgp() {
        return announcer.status();
    }

    private Optional<String> notReadyReason() {
        return readyFile.map(ReadyFile::reason).orElse(Optional.of("this node is starting"));
    }

    private boolean isOutOfService() {
        Collection<VipRole> roles = node.vipRoles().values();
        return isEnteringStandby
                || notReadyReason().isPresent()
                || roles.stream().anyMatch(role -> role instanceof VipRole.Fault || role instanceof VipRole.Stopped)
                || (control().vrrpNotifyFifo().isPresent() && !HeldVips.hasVrrpSocket())
                || !bgp().vips().stream().allMatch(bgp()::isExported)
                || !bgp().sources().stream().allMatch(bgp()::isExported);
    }

    @Override
    public boolean isOn() {
        return isStandby;
    }

    @Override
    public boolean endsWithReboot() {
        return isStandby && !Files.exists(file.path());
    }

    @Override
    public synchronized Optional<String> begin(boolean force) {
        isEnteringStandby = !force && !isStandby;
        try {
            Optional<String> blocker = isEnteringStandby ? standbyBlocker() : Optional.empty();
            if (blocker.isPresent()) {
                throw new RefusedException(
                        RefusedException.Reason.NOT_NOW,
                        "this node cannot enter standby, because " + blocker.get() + "; use --force to override");
            }
            setStandby(true, force);
        } finally {
            isEnteringStandby = false;
        }
        return awaitCleared(this::handoverBlocker);
    }

    private Optional<String> standbyBlocker() {
        if (node.clusterService.isEmpty()) {
            return Optional.of("it has no :cluster, so no other node holds its connections");
        }
        ClusterService cluster = node.clusterService.orElseThrow();
        Supplier<Optional<String>> noPeer =
                () -> Optional.of("no other node can take the VIPs: start one, or see 'weir status' there")
                        .filter(_ -> !cluster.hasPeerInService());
        return noPeer.get().or(() -> awaitCleared(cluster::takeoverBlocker)).or(noPeer);
    }

    private Optional<String> handoverBlocker() {
        BgpStatus bgp = bgp();
        boolean hasVrrpSocket = HeldVips.hasVrrpSocket();
        if (hasVrrpSocket && hasVips()) {
            return Optional.of(
                    "keepalived still has the VIPs: track the script weir-ready in its configuration, or stop keepalived");
        }
        if (bgp.vips().stream().anyMatch(vip -> vip.isAnnounced() || bgp.isExported(vip))) {
            return Optional.of("BIRD still announces VIPs: see 'birdc show route'");
        }
        if (bgp.sources().stream().anyMatch(source -> source.isAnnounced() || bgp.isExported(source))) {
            return Optional.of("BIRD still announces source prefixes: see 'birdc show route'");
        }
        return !hasVrrpSocket && bgp.vips().isEmpty() && hasVips()
                ? Optional.of("this host still has the VIPs, and neither keepalived nor :bgp moves them")
                : bgp.trouble();
    }

    private boolean hasVips() {
        Collection<VipRole> roles = node.vipRoles().values();
        HostAddresses host = HostAddresses.read();
        return roles.isEmpty()
                ? node.status().proxies().stream()
                        .flatMap(proxy -> proxy.proxy().listen().addresses().stream())
                        .anyMatch(host::has)
                : roles.stream().anyMatch(VipRole.Master.class::isInstance);
    }

    @Override
    public synchronized void end() {
        setStandby(false, false);
    }

    private void store(boolean standby, boolean force) throws IOException {
        try {
            file.set(standby);
        } catch (IOException e) {
            if (!force) {
                throw e;
            }
            file.setUntilReboot();
            LOG.warn(
                    "the standby ends with the next reboot, because {} cannot be written: {}",
                    file.path(),
                    e.getMessage());
        }
    }

    private void setStandby(boolean standby, boolean force) {
        try {
            store(standby, force);
        } catch (IOException e) {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW,
                    "nothing has changed, because " + file.path() + " cannot be written: " + e.getMessage());
        }
        isStandby = standby;
        readyFile.ifPresent(ReadyFile::update);
        node.outages.poll();
    }

    private static Optional<String> awaitCleared(Supplier<Optional<String>> blocker) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        Optional<String> reason = blocker.get();
        while (reason.isPresent()
                && System.nanoTime() - deadline < 0
                && Interrupts.await(() -> Thread.sleep(POLL_INTERVAL))) {
            reason = blocker.get();
        }
        return reason;
    }

    /** Stops updating the readiness. This host keeps its VIPs, unless Weir detaches the data path on stop. */
    @Override
    public void close() {
        scheduler.close();
        readyFile.ifPresent(ReadyFile::close);
        if (node.detachesOnStop()) {
            new Announcements(pinPath).withdraw();
            RuntimeFile.READY.of(pinPath).remove();
            RuntimeFile.VIPS.of(pinPath).remove();
        }
    }
}
