package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.Configuration;
import io.weir.config.setup.Network;
import io.weir.dataplane.TrialLoad;
import io.weir.dataplane.host.KernelRequirements;
import io.weir.linux.Libc;
import io.weir.model.Cluster;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.node.host.Finding;
import io.weir.node.host.HostListeners;
import io.weir.node.host.HostObstacles;
import io.weir.node.host.Obstacles;
import io.weir.node.host.PinLock;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StandbyFile;
import io.weir.node.vip.KeepalivedFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** Runs all checks of {@code weir doctor}, such as those of the kernel, the data path, the VIPs and the backends. */
public final class Doctor {

    private final KernelChecks kernel = new KernelChecks(Path.of("/"));
    private final Network network;
    private final boolean isPrivileged;
    private final List<Finding> findings = new ArrayList<>();

    /** @param isPrivileged whether this user may read the data path and see other users' processes */
    public Doctor(Network network, boolean isPrivileged) {
        this.network = network;
        this.isPrivileged = isPrivileged;
    }

    public List<Finding> examine(Path file, Supplier<Configuration> load) {
        check("the kernel", () -> kernel.features(KernelRequirements.ofThisHost()));
        if (!isPrivileged) {
            findings.add(warning("this user may not inspect the data path, return routes and other users' processes, "
                    + "so these checks are skipped: run it with sudo"));
        }
        attempt("the configuration", () -> configuration(load).ifPresent(desired -> examine(file, desired)));
        return findings.stream().distinct().toList();
    }

    /** Checks this host's settings against the files written by {@code weir setup}. Returns warnings; never throws. */
    public static List<String> afterSetup(Path etc, CommandServices services) {
        return HostObstacles.describe(() -> {
            Desired desired = services.load(etc.resolve("weir/weir.edn")).desired();
            Settings settings = desired.settings();
            Path keepalived = etc.resolve("keepalived/keepalived.conf");
            Obstacles firewall = Obstacles.ofThisHost();
            List<Finding> found = new ArrayList<>(HostObstacles.ofFirewall(desired));
            found.addAll(HostRequirements.addressHook(settings));
            if (settings.control().cluster().enabled()) {
                found.addAll(firewall.ofPeers(settings.control().cluster(), services.network()));
            }
            if (settings.bgp().enabled()) {
                found.addAll(firewall.ofBfd(desired));
            }
            if (settings.control().vrrpNotifyFifo().isPresent() && Files.exists(keepalived)) {
                KeepalivedFile file = new KeepalivedFile(keepalived);
                found.addAll(firewall.ofAdverts(file));
                found.addAll(VipChecks.KEEPALIVED_HOST.missingScripts(file));
                found.addAll(VipChecks.KEEPALIVED_HOST.selinux(file));
            }
            return found;
        });
    }

    private void attempt(String what, Runnable part) {
        try {
            part.run();
        } catch (RuntimeException failed) {
            findings.add(warning("cannot check " + what + ": "
                    + Optional.ofNullable(failed.getMessage()).orElse(failed.toString())
                    + (isPrivileged ? "" : "; run it with sudo")));
        }
    }

    private void check(String what, Supplier<List<Finding>> part) {
        attempt(what, () -> findings.addAll(part.get()));
    }

    private Optional<Desired> configuration(Supplier<Configuration> load) {
        try {
            Configuration configuration = load.get();
            configuration.requireUsableFiles();
            findings.addAll(Finding.problems(configuration.refusals()));
            findings.addAll(Finding.warnings(configuration.warnings()));
            return Optional.of(HostListeners.resolved(configuration.desired()));
        } catch (CommandFailure invalid) {
            findings.addAll(Finding.problems(invalid.problems()));
            return Optional.empty();
        }
    }

    private void examine(Path file, Desired desired) {
        if (desired.proxies().isEmpty()) {
            findings.add(problem("nothing is served: the configuration has no proxy; 'weir setup' writes one"));
            return;
        }
        attempt("the host's requirements", () -> host(desired));
        BackendChecks backends = new BackendChecks(desired, network);
        if (isPrivileged) {
            attempt("the programs", () -> {
                TrialLoad trial = HostRequirements.programs(desired);
                findings.addAll(Finding.problems(trial.stoppers()));
                findings.addAll(Finding.problems(trial.losses()));
            });
            check("the data path", () -> DataPathChecks.examine(desired));
            check("the service", () -> new ServiceChecks().examine(file, desired.settings()));
        }
        // Read the host's addresses after the slow checks above, because a failover may have moved the VIPs meanwhile.
        VipChecks vips = new VipChecks(desired, network.addresses());
        if (isPrivileged) {
            check("keepalived", () -> vips.keepalived(Vrrp.of(desired)));
        }
        if (desired.settings().bgp().enabled()) {
            check("BIRD", vips::announcements);
            check("the firewall", () -> Obstacles.ofThisHost().ofBfd(desired));
            if (!desired.settings().sourceNetworks().isEmpty()) {
                check("the source networks", () -> new ReplyRouteChecks(desired, network).examine());
            }
        } else {
            check("addresses", () -> vips.addresses(isPrivileged));
        }
        if (StandbyFile.of(desired.settings().pinPath()).exists()) {
            findings.add(warning(StandbyFile.REASON));
        }
        if (nodePid(desired).isPresent()) {
            findings.addAll(Finding.problems(
                    RuntimeFile.CONFIG_PROBLEMS.of(desired.settings().pinPath()).lines()));
        }
        check("the address hook", () -> HostRequirements.addressHook(desired.settings()));
        check("backends", backends::answers);
        if (isPrivileged) {
            check("return routes", () -> backends.routesBack(Vrrp.of(desired)));
            check("ARP for the VIPs", backends::arpForVips);
        }
        if (nodePid(desired).isPresent()) {
            check("the targets' health", () -> UnhealthyTargets.examine(desired, backends.unreachable()));
        }
        check("limits", () -> kernel.limits(nodePid(desired)));
        if (desired.settings().control().cluster().enabled()) {
            attempt("peers", () -> peers(desired));
            check("the clock", () -> List.of(KernelChecks.clock(Libc.isClockSynchronised())));
        }
    }

    private void host(Desired desired) {
        // Skip the key file checks if the current user cannot read the files. The service may still be able to read
        // them.
        boolean hidesKeys = !isPrivileged
                && ServiceChecks.keyFiles(desired.settings().control())
                        .anyMatch(file -> !Files.isReadable(file) && !Files.notExists(file));
        List<Finding> found = HostRequirements.examine(desired, !hidesKeys);
        findings.addAll(found);
        if (isPrivileged && found.stream().noneMatch(finding -> finding.level() == Finding.Level.PROBLEM)) {
            findings.add(good("interfaces and key files are there, and the firewall lets the services work"));
        }
    }

    private Optional<Long> nodePid(Desired desired) {
        return isPrivileged ? PinLock.holder(desired.settings().pinPath()) : Optional.empty();
    }

    private void peers(Desired desired) {
        Cluster cluster = desired.settings().control().cluster();
        PeerChecks peers = new PeerChecks(cluster);
        findings.addAll(Obstacles.ofThisHost().ofPeers(cluster, network));
        findings.addAll(peers.peers());
        if (nodePid(desired).isPresent()) {
            findings.addAll(peers.ownNode());
        }
    }
}
