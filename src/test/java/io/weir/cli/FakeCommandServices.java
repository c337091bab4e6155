package io.weir.cli;

import io.weir.config.setup.Network;
import io.weir.model.Change;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeLocation;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.model.TranslatedSource;
import io.weir.node.Daemon;
import io.weir.node.RunRequest;
import io.weir.node.host.Finding;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiPredicate;

/** Returns fixed results and records the calls. */
public final class FakeCommandServices implements CommandServices {
    static final List<Change> CHANGES = List.of(
            new Change("settings.udp-timeout-sec", Optional.of("60"), Optional.of("30"), false),
            new Change("settings.max-connections", Optional.of("10"), Optional.of("20"), true));

    public final Map<String, String> environment = new HashMap<>();
    public final Map<String, Desired> files = new HashMap<>();
    public Optional<Flow.Totals> totals = Optional.empty();
    public Optional<String> otherNamespace = Optional.empty();
    public List<String> obstacles = List.of();

    public List<String> missingOnHost = List.of();
    public List<String> serviceStartErrors = List.of();
    public Optional<NodeLocation> location = Optional.empty();
    public List<Finding> findings = List.of();
    public final Map<Path, String> writtenFiles = new HashMap<>();
    public final List<Network.IfAddress> hostAddresses =
            new ArrayList<>(List.of(hostAddress("eth0", "192.0.2.1", 24), hostAddress("eth1", "10.0.0.251", 24)));
    List<String> warnings = List.of();
    public List<String> refusals = List.of();
    List<String> notes = List.of();
    public Desired startedConfig;
    public Path detachedPinPath;
    public boolean wasDetachForced;

    @Override
    public Optional<String> environment(String name) {
        return Optional.ofNullable(environment.get(name));
    }

    @Override
    public Map<Integer, String> errors(String text) {
        return Map.of();
    }

    /** The simulated user's answer to every prompt. An empty Optional simulates having no terminal. */
    public Optional<String> defaultAnswer = Optional.empty();

    public String lastPrompt = "";

    @Override
    public Optional<String> prompt(String prompt) {
        lastPrompt = prompt;
        return Optional.ofNullable(inputLines.poll()).or(() -> defaultAnswer);
    }

    /** Simulated user input. Each prompt consumes one line. */
    public final Deque<String> inputLines = new ArrayDeque<>();

    public final List<String> prompts = new ArrayList<>();

    @Override
    public Optional<String> promptUnlessEof(String prompt) {
        prompts.add(prompt);
        return Optional.ofNullable(inputLines.poll());
    }

    @Override
    public Configuration load(Path file) {
        Desired desired = new Desired(List.of(), Settings.DEFAULT);
        return switch (file.toString().replaceFirst("^/service/", "")) {
            case "refused.edn" ->
                new Configuration(
                        desired, List.of("refused.edn:3: settings.metrics: not yet"), List.of(), List.of(), List::of);
            case "wrong.edn" -> throw new CommandFailure(ExitCode.USAGE, List.of("wrong.edn:1: wrong"));
            case "pair.edn" ->
                new Configuration(
                        desired,
                        List.of(),
                        List.of(),
                        List.of(),
                        () -> List.of("pair.edn:2: settings.admin-api.tls: no pair"));
            default ->
                new Configuration(
                        files.getOrDefault(file.toString(), desired),
                        refusals.stream().map(line -> file + line).toList(),
                        warnings,
                        notes,
                        List::of);
        };
    }

    @Override
    public List<String> missingOnHost(Desired desired) {
        return missingOnHost;
    }

    @Override
    public List<String> reloadErrors(Path file, boolean isReplacement) {
        return List.of();
    }

    @Override
    public List<String> startupErrors(Path file, Desired desired) {
        return serviceStartErrors;
    }

    @Override
    public Optional<NodeLocation> locateDespiteErrors(Path file) {
        return location;
    }

    @Override
    public Desired fromFlags(List<String> interfaces, int port, String target) {
        return new Desired(List.of(), Settings.DEFAULT);
    }

    @Override
    public Daemon start(RunRequest request) {
        startedConfig = request.desired();
        throw new CommandFailure(ExitCode.FAILED, "started");
    }

    @Override
    public PinnedNode pinned(Path pinPath) {
        return new FakePinnedNode(pinPath);
    }

    private final class FakePinnedNode implements PinnedNode {
        private final Path pinPath;

        FakePinnedNode(Path pinPath) {
            this.pinPath = pinPath;
        }

        @Override
        public List<Change> reload() {
            if (pinPath.equals(Path.of("/none"))) {
                throw new CommandFailure(ExitCode.UNREACHABLE, "no node is running with the pin path /none");
            }
            return CHANGES;
        }

        @Override
        public List<Change> diff(Desired desired) {
            return CHANGES;
        }

        @Override
        public List<String> detach(boolean force) {
            if (pinPath.equals(Path.of("/broken"))) {
                throw new IllegalStateException("broken");
            }
            detachedPinPath = pinPath;
            wasDetachForced = force;
            return List.of("removed 3 pins");
        }

        @Override
        public PinnedStatusView status() {
            if (pinPath.equals(Path.of("/none"))) {
                throw new CommandFailure(ExitCode.UNREACHABLE, "nothing is pinned under /none");
            }
            return new PinnedStatusView(
                    otherNamespace.isPresent() ? List.of() : List.of(new PinnedStatusView.InterfaceView("eth0", "tc")),
                    otherNamespace,
                    List.of(new PinnedStatusView.ListenerView(
                            "192.0.2.80:80", "tcp", new TreeMap<>(Map.of("10.0.0.1:80", 100.0)))),
                    List.of(),
                    List.of(),
                    List.of(new PinnedStatusView.TargetView(
                            "10.0.0.1:80", 20, new PinnedStatusView.VolumeView(1, 3, 300, 4, 4000))),
                    List.of(new PinnedStatusView.VerdictView("passed", "not_service", 7)),
                    0,
                    obstacles);
        }

        @Override
        public void connections(BiPredicate<Flow, Optional<TranslatedSource>> visitor) {
            Flow flow = new Flow(
                    new Flow.Peer(IpAddress.parse("192.0.2.1"), 4000),
                    new Flow.Peer(IpAddress.parse("192.0.2.80"), 80),
                    new Flow.Peer(IpAddress.parse("10.0.0.1"), 80),
                    Protocol.TCP,
                    Flow.State.ESTABLISHED,
                    Duration.ZERO,
                    Duration.ofSeconds(9),
                    totals);
            visitor.test(flow, Optional.empty());
        }
    }

    public boolean isVirtualMachine;

    @Override
    public Network network() {
        return new Network() {
            @Override
            public boolean isVirtualMachine() {
                return isVirtualMachine;
            }

            @Override
            public String hostName() {
                return "lb-1";
            }

            @Override
            public List<IfAddress> addresses() {
                return List.copyOf(hostAddresses);
            }

            @Override
            public Optional<String> interfaceTo(IpAddress address) {
                return Optional.of(address.toString().startsWith("10.") ? "eth1" : "eth0");
            }
        };
    }

    public static Network.IfAddress hostAddress(String interfaceName, String address, int prefixLength) {
        IpAddress ip = IpAddress.parse(address);
        return new Network.IfAddress(interfaceName, ip, new Cidr(ip, prefixLength));
    }

    @Override
    public void writeConfig(Path file, String text) {
        writtenFiles.put(file, text);
    }

    @Override
    public void writeRecord(Path file, String text) {
        // This fake does not store the undo record. The tests of "weir setup --undo" use real files instead.
    }

    @Override
    public Optional<String> run(List<String> command) {
        throw new UnsupportedOperationException(command.toString());
    }

    @Override
    public void writeSecret(Path file, String text) {
        writtenFiles.put(file, text);
    }

    @Override
    public List<Finding> diagnose(Path config) {
        return findings;
    }

    public String token = "";

    /**
     * The peer's reply to a cluster join: its keyring, a NUL byte, and its configuration file. An empty Optional
     * simulates an unreachable peer.
     */
    public Optional<String> joinReply = Optional.empty();

    @Override
    public String join(String node, String token) {
        this.token = token;
        return joinReply.orElseThrow(() -> new CommandFailure(ExitCode.FAILED, "cannot reach " + node));
    }

    @Override
    public void preload() {}

    @Override
    public Configuration loadForStart(Path file) {
        return load(file);
    }

    @Override
    public Configuration check(Path file) {
        return load(file);
    }

    @Override
    public boolean hasStoredRevision(Settings settings) {
        return false;
    }

    @Override
    public Desired effectiveConfig(Desired localConfig, Path file) {
        return localConfig;
    }

    @Override
    public List<String> risksOnHost(Desired desired) {
        return List.of();
    }
}
