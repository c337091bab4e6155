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
import io.weir.engine.RefusedException;
import io.weir.engine.Scheduler;
import io.weir.engine.plan.TrialPlan;
import io.weir.linux.PermissionAdvice;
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
import io.weir.node.host.HostObstacles;
import io.weir.node.host.WarmUp;
import io.weir.node.peers.StoredRevisions;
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
    private final Map<Desired, TrialLoad> trials = new IdentityHashMap<>();

    /** One warning for each client allow list or deny list whose file was unusable at startup. */
    private List<String> listWarnings = List.of();

    @Override
    public void expectStart() {
        warmUp.begin();
    }

    @Override
    public Configuration load(Path file) {
        return Failures.ofConfig(() -> configuration(NodeFile.read(file), List.of()));
    }

    @Override
    public Configuration loadForStart(Path file) {
        NodeFile read = Failures.ofConfig(() -> NodeFile.atStart(file));
        listWarnings = read.listWarnings();
        return configuration(read.content(), read.listWarnings());
    }

    private Configuration configuration(ConfigFile read, List<String> moreWarnings) {
        warmUp.await();
        var warnings = Stream.concat(read.warnings().stream(), moreWarnings.stream());
        return new Configuration(
                read.desired(), refusals(read), warnings.toList(), read.notes(), () -> unusableFiles(read));
    }

    @Override
    public Configuration check(Path file) {
        Configuration read = Failures.ofConfig(() -> nextStart(file));
        Optional<String> shortage = TrialPlan.shortage(read.desired());
        if (shortage.isPresent()) {
            throw new CommandFailure(
                    ExitCode.USAGE, read.withShortage(shortage.get()).refusals());
        }
        return withHostNameWarnings(read);
    }

    @Override
    public Map<Integer, String> errors(String text) {
        try {
            return TrialPlan.shortage(ConfigFile.read(text, "").runnable())
                    .map(shortage -> Map.of(0, shortage))
                    .orElse(Map.of());
        } catch (ConfigException wrong) {
            Map<Integer, String> errors = new LinkedHashMap<>();
            wrong.errors().forEach(error -> errors.putIfAbsent(error.line(), error.message()));
            return errors;
        }
    }

    /** Like {@link #check}, but returns a capacity error in the result instead of throwing it. */
    Configuration loadForDoctor(Path file) {
        Configuration read = Failures.ofConfig(() -> nextStart(file));
        return TrialPlan.shortage(read.desired()).map(read::withShortage).orElseGet(() -> withHostNameWarnings(read));
    }

    /** Returns the configuration that the node would run after its next start, which may be a stored revision. */
    private Configuration nextStart(Path file) {
        Configuration own = load(file);
        Desired desired = own.desired();
        if (desired.settings().revisions()) {
            return hasStoredRevision(desired.settings()) ? withRevision(own, file) : own;
        }
        return Files.isRegularFile(file) && !StoredList.usedBy(desired).isEmpty()
                ? own.with(desired, NodeFile.atStart(file).listWarnings(), List.of())
                : own;
    }

    private static Configuration withRevision(Configuration own, Path file) {
        try {
            StoredRevisions stored = StoredRevisions.of(own.desired(), Optional.of(file));
            List<String> notes = stored.revision().stream()
                    .map(revision ->
                            "the node starts with revision " + revision.header().number() + ", which was checked")
                    .toList();
            return own.with(stored.desired(), stored.listWarnings(), notes);
        } catch (IllegalStateException unusable) {
            if (!(unusable.getCause() instanceof AccessDeniedException)) {
                throw CommandFailure.usage(String.valueOf(unusable.getMessage()), unusable);
            }
            return own.with(own.desired(), List.of("only the file was checked: " + unusable.getMessage()), List.of());
        }
    }

    @Override
    public boolean hasStoredRevision(Settings settings) {
        return settings.revisions() && StoredRevisions.exist(settings.pinPath());
    }

    @Override
    public Desired served(Desired own, Path file) {
        return own.settings().revisions()
                ? Failures.of(() -> StoredRevisions.of(own, Optional.of(file))).desired()
                : own;
    }

    @Override
    public String join(String node, String token) {
        boolean hasPort = node.matches("([^:]*|.*]):[0-9]+");
        Cluster.Seed seed;
        try {
            seed = ClusterKeys.seed(hasPort ? node : new Cluster.Seed(node, Cluster.DEFAULT.bindPort()).toString());
        } catch (IllegalArgumentException invalid) {
            throw CommandFailure.usage(
                    "--join: " + invalid.getMessage() + "; write it as 'weir cluster invite' prints it", invalid);
        }
        return Failures.of(() -> new String(Invitations.fetch(PeerAddress.of(seed), token), StandardCharsets.UTF_8));
    }

    private static Configuration withHostNameWarnings(Configuration read) {
        List<String> warnings = TrialPlan.shortageWithNames(read.desired()).stream()
                .map(line -> "'weir run' would refuse it if each host name had an address of its own: " + line)
                .toList();
        return read.with(read.desired(), warnings, List.of());
    }

    private static List<String> refusals(ConfigFile read) {
        try {
            read.runnable();
            return List.of();
        } catch (ConfigException e) {
            return e.lines();
        }
    }

    private static List<String> unusableFiles(ConfigFile read) {
        Map<String, String> unusable = HostRequirements.unusableFiles(read.desired());
        return unusable.isEmpty() ? List.of() : read.wrong(unusable).lines();
    }

    @Override
    public List<String> missingOnHost(Desired desired) {
        List<String> missing = new ArrayList<>(programs(desired).stoppers());
        missing.addAll(programs(desired).losses());
        missing.addAll(HostRequirements.missing(desired));
        missing.addAll(new ServiceChecks().obstacles(desired.settings()));
        return missing;
    }

    @Override
    public List<String> risksOnHost(Desired desired) {
        return HostObstacles.exposures(desired);
    }

    @Override
    public Optional<NodeLocation> locateDespiteErrors(Path file) {
        return NodeRecord.find(file);
    }

    @Override
    public List<String> stopsService(Path file, Desired desired) {
        ServiceChecks service = new ServiceChecks();
        if (!service.runs(file)) {
            return List.of();
        }
        List<String> errors = new ArrayList<>(programs(desired).stoppers());
        errors.addAll(HostRequirements.startupErrors(desired));
        errors.addAll(service.startupErrors(file, desired.settings()));
        return errors;
    }

    @Override
    public List<String> refusedByReload(Path file, boolean isReplacement) {
        return ReloadForecast.refusals(file, isReplacement);
    }

    private TrialLoad programs(Desired desired) {
        return trials.computeIfAbsent(desired, HostRequirements::programs);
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
            // While the node starts, this thread waits for the kernel to zero the BPF maps. Use that time to load the
            // admin server's classes on another CPU.
            CompletableFuture<Void> classes = admin.enabled()
                    ? CompletableFuture.runAsync(
                            AdminServer::loadClasses,
                            Thread.ofPlatform().name("weir-warm-up").daemon()::start)
                    : CompletableFuture.completedFuture(null);
            Node node = startNode(request);
            classes.exceptionally(_ -> null).join(); // ignore errors: starting the admin server will raise them again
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
            return Node.start(request.desired(), request.file());
        } catch (RefusedException refused) {
            Optional<Path> again = request.file().filter(Files::isRegularFile); // a pipe cannot be read a second time
            if (refused.hosts().isEmpty() || again.isEmpty()) {
                throw refused;
            }
            ConfigFile file = NodeFile.atStart(again.get()).content();
            Map<String, String> wrong = new LinkedHashMap<>();
            file.hosts().forEach((path, host) -> {
                if (refused.hosts().containsKey(host)) {
                    String advice = TargetSource.parse(host).isPresent() ? "" : "; correct the name, or add it to DNS";
                    wrong.put(path, refused.hosts().get(host) + advice);
                }
            });
            throw wrong.isEmpty()
                    ? refused
                    : new CommandFailure(
                            Failures.exitCode(refused), file.wrong(wrong).lines());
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
    public void writeShared(Path file, String text) {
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
    public List<Finding> examine(Path config) {
        return new Doctor(network(), PermissionAdvice.mayReadMaps()).examine(config, () -> loadForDoctor(config));
    }
}
