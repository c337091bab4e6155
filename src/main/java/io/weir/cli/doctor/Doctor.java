package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.cli.CommandFailure;
import io.weir.cli.Configuration;
import io.weir.config.setup.Network;
import io.weir.dataplane.TrialLoad;
import io.weir.linux.KernelClock;
import io.weir.model.Desired;
import io.weir.node.host.Finding;
import io.weir.node.host.HostListeners;
import io.weir.node.host.HostObstacles;
import io.weir.node.host.PinLock;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StandbyFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Looks at everything between clients and backends on this host: the kernel, the configuration, the node and its data path,
 * addresses, backends and their way back, peers and keepalived.
 */
public final class Doctor {

    private static final int CAP_SYS_ADMIN = 21;
    private static final int CAP_BPF = 39;

    private final KernelChecks kernel = new KernelChecks(Path.of("/"));
    private final Network network;
    private final boolean seesAll;
    private final List<Finding> findings = new ArrayList<>();

    public Doctor(Network network) {
        this(network, seesAll());
    }

    /** @param seesAll whether this user may read the data path, and look at processes of others */
    public Doctor(Network network, boolean seesAll) {
        this.network = network;
        this.seesAll = seesAll;
    }

    /** @param load reads the configuration file, and throws what is wrong with it */
    public List<Finding> examine(Path file, Supplier<Configuration> load) {
        check("the kernel", kernel::features);
        if (!seesAll) {
            findings.add(warning(
                    "this user may not look at the data path, routes back and processes of others, so these are left"
                            + " out: run it with sudo"));
        }
        look(
                "the configuration",
                () -> configuration(load)
                        .map(Configuration::desired)
                        .ifPresent(desired -> examine(file, HostListeners.resolved(desired))));
        return findings.stream().distinct().toList();
    }

    /** What cannot be looked at is said, and the rest is looked at all the same. */
    private void look(String what, Runnable part) {
        try {
            part.run();
        } catch (RuntimeException unseen) {
            findings.add(warning("cannot look at " + what + ": "
                    + Optional.ofNullable(unseen.getMessage()).orElse(unseen.toString())
                    + (seesAll ? "" : "; run it with sudo")));
        }
    }

    private void check(String what, Supplier<List<Finding>> part) {
        look(what, () -> findings.addAll(part.get()));
    }

    /** Whether the process has a capability that reading the data path takes (capabilities(7)), as root has. */
    private static boolean seesAll() {
        return content("/proc/self/status")
                .lines()
                .filter(line -> line.startsWith("CapEff:"))
                .map(line -> Long.parseUnsignedLong(
                        line.substring("CapEff:".length()).strip(), 16))
                .anyMatch(set -> (set & (1L << CAP_SYS_ADMIN | 1L << CAP_BPF)) != 0);
    }

    private Optional<Configuration> configuration(Supplier<Configuration> load) {
        try {
            Configuration configuration = load.get();
            configuration.requireUsableFiles();
            configuration.refusals().forEach(line -> findings.add(problem(line)));
            configuration.warnings().forEach(line -> findings.add(warning(line)));
            return Optional.of(configuration);
        } catch (CommandFailure wrong) {
            wrong.problems().forEach(line -> findings.add(problem(line)));
            return Optional.empty();
        }
    }

    private void examine(Path file, Desired desired) {
        if (desired.proxies().isEmpty()) {
            findings.add(problem("nothing is served: the configuration has no proxy; 'weir setup' writes one"));
            return;
        }
        look("what the host lacks", () -> host(desired));
        BackendChecks backends = new BackendChecks(desired, network);
        VipChecks vips = new VipChecks(desired, network.addresses());
        if (seesAll) {
            look("the programs", () -> programs(HostRequirements.programs(desired)));
            check(
                    "the data path",
                    () -> DataPathChecks.examine(desired, attached -> HostObstacles.of(desired, attached)));
            check("the service", () -> new ServiceChecks().examine(file, desired.settings()));
            check("keepalived", () -> vips.keepalived(Vrrp.of(desired)));
        }
        if (desired.settings().bgp().enabled()) {
            check("BIRD", vips::announcements);
        } else {
            check("addresses", () -> vips.addresses(seesAll));
        }
        if (StandbyFile.of(desired.settings().pinPath()).exists()) {
            findings.add(warning(StandbyFile.REASON));
        }
        if (node(desired).isPresent()) {
            RuntimeFile.CONFIG_PROBLEMS
                    .of(desired.settings().pinPath())
                    .lines()
                    .forEach(line -> findings.add(problem(line)));
        }
        check("backends", backends::answers);
        if (seesAll) {
            check("routes back", () -> backends.routesBack(Vrrp.of(desired)));
            check("ARP for the VIPs", backends::arpForVips);
        }
        check("limits", () -> kernel.limits(node(desired)));
        if (desired.settings().control().cluster().enabled()) {
            look("peers", () -> peers(desired));
            check("the clock", () -> List.of(KernelChecks.clock(KernelClock.isSynchronised())));
        }
    }

    private void programs(TrialLoad trial) {
        trial.stoppers().forEach(line -> findings.add(problem(line)));
        trial.losses().forEach(line -> findings.add(problem(line)));
    }

    private void host(Desired desired) {
        // It is correct that only the service's user may read the key files.
        boolean hidesKeys = !seesAll
                && ServiceChecks.keyFiles(desired.settings().control())
                        .anyMatch(file -> !Files.isReadable(file) && !Files.notExists(file));
        List<String> missing =
                hidesKeys ? HostRequirements.missingExceptKeys(desired) : HostRequirements.missing(desired);
        List<String> exposures = HostObstacles.exposures(desired);
        missing.forEach(line -> findings.add(exposures.contains(line) ? warning(line) : problem(line)));
        if (exposures.containsAll(missing) && seesAll) {
            findings.add(good("interfaces and key files are there, and the firewall lets the services work"));
        }
    }

    /** The process that runs with this configuration's pins. */
    private Optional<Long> node(Desired desired) {
        return seesAll ? PinLock.holder(desired.settings().pinPath()) : Optional.empty();
    }

    private void peers(Desired desired) {
        PeerChecks peers = new PeerChecks(desired.settings().control().cluster());
        findings.addAll(peers.firewall(network));
        findings.addAll(peers.peers());
        if (node(desired).isPresent()) {
            findings.addAll(peers.ownNode());
        }
    }

    private static String content(String file) {
        try {
            return Files.readString(Path.of(file)).strip();
        } catch (IOException absent) {
            return "";
        }
    }
}
