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
import io.weir.node.host.FilterChecks;
import io.weir.node.host.Finding;
import io.weir.node.host.HostListeners;
import io.weir.node.host.HostProblems;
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
        attempt("the configuration", () -> loadConfig(load).ifPresent(desired -> examine(file, desired)));
        return findings.stream().distinct().toList();
    }

    /** Checks this host's settings against the files written by {@code weir setup}. Returns warnings; never throws. */
    public static List<String> afterSetup(Path etc, CommandServices services) {
        return HostProblems.describe(() -> {
            Desired desired = services.load(etc.resolve("weir/weir.edn")).desired();
            Settings settings = desired.settings();
            Path keepalived = etc.resolve("keepalived/keepalived.conf");
            FilterChecks firewall = FilterChecks.ofThisHost();
            List<Finding> results = new ArrayList<>(HostProblems.checkFirewall(desired));
            results.addAll(HostRequirements.addressHook(settings));
            if (settings.control().cluster().enabled()) {
                results.addAll(firewall.checkPeers(settings.control().cluster(), services.network()));
            }
            if (settings.bgp().enabled()) {
                results.addAll(firewall.checkBfd(desired));
            }
            if (settings.control().vrrpNotifyFifo().isPresent() && Files.exists(keepalived)) {
                KeepalivedFile file = new KeepalivedFile(keepalived);
                results.addAll(firewall.checkAdverts(file));
                results.addAll(VipChecks.KEEPALIVED_HOST.missingScripts(file));
                results.addAll(VipChecks.KEEPALIVED_HOST.selinux(file));
            }
            return results;
        });
    }

    private void attempt(String subject, Runnable step) {
        try {
            step.run();
        } catch (RuntimeException e) {
            findings.add(warning("cannot check " + subject + ": "
                    + Optional.ofNullable(e.getMessage()).orElse(e.toString())
                    + (isPrivileged ? "" : "; run it with sudo")));
        }
    }

    private void check(String subject, Supplier<List<Finding>> step) {
        attempt(subject, () -> findings.addAll(step.get()));
    }

    private Optional<Desired> loadConfig(Supplier<Configuration> load) {
        try {
            Configuration configuration = load.get();
            configuration.requireUsableFiles();
            findings.addAll(Finding.problems(configuration.errors()));
            findings.addAll(Finding.warnings(configuration.warnings()));
            return Optional.of(HostListeners.expand(configuration.desired()));
        } catch (CommandFailure e) {
            findings.addAll(Finding.problems(e.problems()));
            return Optional.empty();
        }
    }

    private void examine(Path file, Desired desired) {
        if (desired.proxies().isEmpty()) {
            findings.add(problem("nothing is served: the configuration has no proxy; 'weir setup' writes one"));
            return;
        }
        attempt("the host's requirements", () -> checkHost(desired));
        BackendChecks backends = new BackendChecks(desired, network);
        if (isPrivileged) {
            attempt("the programs", () -> {
                TrialLoad trial = HostRequirements.testLoad(desired);
                findings.addAll(Finding.problems(trial.fatalErrors()));
                findings.addAll(Finding.problems(trial.warnings()));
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
            check("the firewall", () -> FilterChecks.ofThisHost().checkBfd(desired));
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
        check("backends", backends::reachability);
        if (isPrivileged) {
            check("return routes", () -> backends.returnRoutes(Vrrp.of(desired)));
            check("ARP for the VIPs", backends::arpForVips);
        }
        if (nodePid(desired).isPresent()) {
            check("the targets' health", () -> UnhealthyTargets.examine(desired, backends.unreachable()));
        }
        check("limits", () -> kernel.limits(nodePid(desired)));
        if (desired.settings().control().cluster().enabled()) {
            attempt("peers", () -> checkPeers(desired));
            check("the clock", () -> List.of(KernelChecks.clock(Libc.isClockSynchronised())));
        }
    }

    private void checkHost(Desired desired) {
        // Skip the key file checks if the current user cannot read the files. The service may still be able to read
        // them.
        boolean keysUnreadable = !isPrivileged
                && ServiceChecks.keyFiles(desired.settings().control())
                        .anyMatch(file -> !Files.isReadable(file) && !Files.notExists(file));
        List<Finding> results = HostRequirements.examine(desired, !keysUnreadable);
        findings.addAll(results);
        if (isPrivileged && results.stream().noneMatch(finding -> finding.level() == Finding.Level.PROBLEM)) {
            findings.add(good("the interfaces and key files exist, and the firewall does not block the services"));
        }
    }

    private Optional<Long> nodePid(Desired desired) {
        return isPrivileged ? PinLock.holderPid(desired.settings().pinPath()) : Optional.empty();
    }

    private void checkPeers(Desired desired) {
        Cluster cluster = desired.settings().control().cluster();
        PeerChecks peers = new PeerChecks(cluster);
        findings.addAll(FilterChecks.ofThisHost().checkPeers(cluster, network));
        findings.addAll(peers.peers());
        if (nodePid(desired).isPresent()) {
            findings.addAll(peers.localNode());
        }
    }
}
