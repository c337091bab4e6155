package io.weir.cli.local;

import io.weir.admin.metrics.ReloadCounts;
import io.weir.admin.server.AdminServer;
import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.Configuration;
import io.weir.cli.ExitCode;
import io.weir.cli.Failures;
import io.weir.cli.PinnedNode;
import io.weir.cli.doctor.Doctor;
import io.weir.cli.doctor.HostRequirements;
import io.weir.cli.doctor.ServiceChecks;
import io.weir.cli.setup.SetupHost;
import io.weir.cluster.link.Invitations;
import io.weir.cluster.link.PeerAddress;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.Flags;
import io.weir.config.StoredList;
import io.weir.config.keys.ClusterKeys;
import io.weir.config.setup.Network;
import io.weir.dataplane.TrialLoad;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.OwnedInterfaces;
import io.weir.engine.RefusedException;
import io.weir.engine.Scheduler;
import io.weir.engine.plan.TrialPlan;
import io.weir.linux.PermissionAdvice;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.AdminApi;
import io.weir.model.Cluster;
import io.weir.model.Desired;
import io.weir.model.NodeLocation;
import io.weir.model.Settings;
import io.weir.model.TargetSource;
import io.weir.node.Daemon;
import io.weir.node.Node;
import io.weir.node.RunRequest;
import io.weir.node.host.CarrierThreadWatch;
import io.weir.node.host.Finding;
import io.weir.node.host.HostListeners;
import io.weir.node.host.HostProblems;
import io.weir.node.host.WarmUp;
import io.weir.node.peers.ClusterService;
import io.weir.node.peers.StoredRevisions;
import io.weir.node.reload.ManagementServers;
import io.weir.node.reload.NodeFile;
import io.weir.node.reload.NodeRecord;
import io.weir.node.reload.ReloadForecast;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Runs CLI operations on this host, and turns exceptions into exit codes and messages. */
public final class LocalServices implements CommandServices {

    private final WarmUp warmUp = new WarmUp();
    private final Map<Desired, TrialLoad> loadResults = new IdentityHashMap<>();

    /** One warning for each client allow list or deny list whose file was unusable at startup. */
    private List<String> listWarnings = List.of();

    @Override
    public void preload() {
        warmUp.start();
    }

    @Override
    public Configuration load(Path file) {
        return Failures.ofConfig(() -> configuration(NodeFile.read(file), List.of()));
    }

    @Override
    public Configuration loadForStart(Path file) {
        NodeFile loaded = Failures.ofConfig(() -> NodeFile.atStart(file));
        listWarnings = loaded.listWarnings();
        return configuration(loaded.content(), loaded.listWarnings());
    }

    private Configuration configuration(ConfigFile loaded, List<String> moreWarnings) {
        warmUp.await();
        var warnings = Stream.concat(loaded.warnings().stream(), moreWarnings.stream());
        return new Configuration(
                loaded.desired(), refusals(loaded), warnings.toList(), loaded.notes(), () -> unusableFiles(loaded));
    }

    @Override
    public Configuration check(Path file) {
        Configuration loaded = Failures.ofConfig(() -> loadEffective(file));
        Optional<String> error = TrialPlan.capacityError(loaded.desired());
        if (error.isPresent()) {
            throw new CommandFailure(
                    ExitCode.USAGE, loaded.withCapacityError(error.get()).errors());
        }
        return withHostNameWarnings(loaded);
    }

    @Override
    public Map<Integer, String> errors(String text) {
        try {
            return TrialPlan.capacityError(ConfigFile.read(text, "").runnable())
                    .map(error -> Map.of(0, error))
                    .orElse(Map.of());
        } catch (ConfigException e) {
            Map<Integer, String> errors = new LinkedHashMap<>();
            e.errors().forEach(error -> errors.putIfAbsent(error.line(), error.message()));
            return errors;
        }
    }

    /** Like {@link #check}, but returns a capacity error in the result instead of throwing it. */
    Configuration loadForDoctor(Path file) {
        Configuration loaded = Failures.ofConfig(() -> loadEffective(file));
        return TrialPlan.capacityError(loaded.desired())
                .map(loaded::withCapacityError)
                .orElseGet(() -> withHostNameWarnings(loaded));
    }

    /** Returns the configuration that the node would run after its next start, which may be a stored revision. */
    private Configuration loadEffective(Path file) {
        Configuration local = load(file);
        Desired desired = local.desired();
        if (desired.settings().revisions()) {
            return hasStoredRevision(desired.settings()) ? withRevision(local, file) : local;
        }
        return Files.isRegularFile(file) && !StoredList.usedBy(desired).isEmpty()
                ? local.with(desired, NodeFile.atStart(file).listWarnings(), List.of())
                : local;
    }

    private static Configuration withRevision(Configuration local, Path file) {
        try {
            StoredRevisions stored = StoredRevisions.of(local.desired(), Optional.of(file));
            List<String> notes = stored.revision().stream()
                    .map(revision ->
                            "the node starts with revision " + revision.header().number() + ", which was checked")
                    .toList();
            return local.with(stored.desired(), stored.listWarnings(), notes);
        } catch (IllegalStateException e) {
            if (!(e.getCause() instanceof AccessDeniedException)) {
                throw CommandFailure.usage(String.valueOf(e.getMessage()), e);
            }
            return local.with(local.desired(), List.of("only the file was checked: " + e.getMessage()), List.of());
        }
    }

    @Override
    public boolean hasStoredRevision(Settings settings) {
        return settings.revisions() && StoredRevisions.exist(settings.pinPath());
    }

    @Override
    public Desired effectiveConfig(Desired local, Path file) {
        return local.settings().revisions()
                ? Failures.of(() -> StoredRevisions.of(local, Optional.of(file)))
                        .desired()
                : local;
    }

    @Override
    public String join(String node, String token) {
        boolean hasPort = node.matches("([^:]*|.*]):[0-9]+");
        Cluster.Seed seed;
        try {
            seed = ClusterKeys.seed(hasPort ? node : new Cluster.Seed(node, Cluster.DEFAULT.bindPort()).toString());
        } catch (IllegalArgumentException e) {
            throw CommandFailure.usage(
                    "--join: " + e.getMessage() + "; write it as 'weir cluster invite' prints it", e);
        }
        return Failures.of(() -> new String(Invitations.fetch(PeerAddress.of(seed), token), StandardCharsets.UTF_8));
    }

    private static Configuration withHostNameWarnings(Configuration loaded) {
        List<String> warnings = TrialPlan.errorWithNames(loaded.desired()).stream()
                .map(line -> "'weir run' would refuse it if each host name resolved to a different address: " + line)
                .toList();
        return loaded.with(loaded.desired(), warnings, List.of());
    }

    private static List<String> refusals(ConfigFile loaded) {
        try {
            loaded.runnable();
            return List.of();
        } catch (ConfigException e) {
            return e.lines();
        }
    }

    private static List<String> unusableFiles(ConfigFile loaded) {
        Map<String, String> errors = HostRequirements.unusableFiles(loaded.desired());
        return errors.isEmpty() ? List.of() : loaded.wrong(errors).lines();
    }

    @Override
    public List<String> missingOnHost(Desired desired) {
        List<String> missing = new ArrayList<>(testLoad(desired).fatalErrors());
        missing.addAll(testLoad(desired).warnings());
        missing.addAll(HostRequirements.missing(desired));
        missing.addAll(new ServiceChecks().accessProblems(desired.settings()));
        return missing;
    }

    @Override
    public List<String> risksOnHost(Desired desired) {
        return HostProblems.setupWarnings(desired);
    }

    @Override
    public Optional<NodeLocation> locateDespiteErrors(Path file) {
        return NodeRecord.find(file);
    }

    @Override
    public List<String> startupErrors(Path file, Desired desired) {
        ServiceChecks service = new ServiceChecks();
        if (!service.usesConfig(file)) {
            return List.of();
        }
        List<String> errors = new ArrayList<>(testLoad(desired).fatalErrors());
        errors.addAll(HostRequirements.startupErrors(desired));
        errors.addAll(service.startupErrors(file, desired.settings()));
        return errors;
    }

    @Override
    public List<String> reloadErrors(Path file, boolean isReplacement) {
        return ReloadForecast.refusals(file, isReplacement);
    }

    private TrialLoad testLoad(Desired desired) {
        return loadResults.computeIfAbsent(desired, HostRequirements::testLoad);
    }

    @Override
    public Desired fromFlags(List<String> interfaces, int port, String target) {
        warmUp.await();
        return Failures.ofConfig(() -> Flags.desired(interfaces, port, target));
    }

    @Override
    public Daemon start(RunRequest request) {
        Desired desired = request.desired();
        return Failures.of(() -> {
            AdminApi admin = desired.settings().control().adminApi();
            if (admin.enabled()) {
                AdminServer.requireFiles(admin);
            }
            CarrierThreadWatch.start(new Scheduler()); // never stopped, because it must also run during shutdown
            CompletableFuture<Void> classes = WarmUp.duringMapCreation(() -> {
                if (admin.enabled()) {
                    AdminServer.loadClasses();
                }
                ClusterService.warmUp(desired.settings().control().cluster());
            });
            Node node = startNode(request);
            classes.exceptionally(_ -> null).join(); // ignore errors: the first real use will raise them again
            if (!listWarnings.isEmpty()) {
                node.reloads().failed(ReloadCounts.Result.REFUSED, listWarnings);
            }
            Daemon daemon = new Daemon(node, request);
            NodeRecord.write(request.file(), NodeLocation.of(desired.settings()));
            return daemon;
        });
    }

    /** Starts the node. If a host name does not resolve, the error names its line in the configuration file. */
    private static Node startNode(RunRequest request) {
        try {
            return Node.start(request.desired(), request.file(), () -> requireManagementPorts(request.desired()));
        } catch (RefusedException e) {
            Optional<Path> input = request.file().filter(Files::isRegularFile); // a pipe cannot be read twice
            if (e.hosts().isEmpty() || input.isEmpty()) {
                throw e;
            }
            ConfigFile file = NodeFile.atStart(input.get()).content();
            Map<String, String> errors = new LinkedHashMap<>();
            file.hosts().forEach((path, host) -> {
                if (e.hosts().containsKey(host)) {
                    String advice = TargetSource.parse(host).isPresent() ? "" : "; correct the name, or add it to DNS";
                    errors.put(path, e.hosts().get(host) + advice);
                }
            });
            throw errors.isEmpty()
                    ? e
                    : new CommandFailure(
                            Failures.exitCode(e), file.wrong(errors).lines());
        }
    }

    /**
     * Checks the ports of the admin API and the metrics server early. These servers start last, when the node has
     * replaced the BPF programs and may have stored a revision.
     */
    private static void requireManagementPorts(Desired desired) {
        try {
            ManagementServers.requireBindable(desired.settings().control());
        } catch (IllegalStateException unbindable) {
            // Another node may have both the port and an interface. Report the interface, because changing the port
            // would not be enough.
            OwnedInterfaces owned =
                    new OwnedInterfaces(new HostRecord(desired.settings().pinPath()));
            for (String name : HostListeners.interfaces(desired)) {
                NetworkInterfaces.index(name).ifPresent(index -> owned.requireUnclaimed(name, index));
            }
            throw unbindable;
        }
    }

    @Override
    public PinnedNode pinned(Path pinPath) {
        return new LocalPins(pinPath);
    }

    @Override
    public Network network() {
        return new SetupHost();
    }

    @Override
    public void writeConfig(Path file, String text) {
        SetupHost.writeShared(file, text);
    }

    @Override
    public void writeRecord(Path file, String text) {
        SetupHost.writeRecord(file, text);
    }

    @Override
    public Optional<String> run(List<String> command) {
        return SetupHost.run(command);
    }

    @Override
    public void writeSecret(Path file, String text) {
        SetupHost.writeSecret(file, text);
    }

    @Override
    public List<Finding> diagnose(Path config) {
        return new Doctor(network(), PermissionAdvice.mayReadMaps()).examine(config, () -> loadForDoctor(config));
    }
}
