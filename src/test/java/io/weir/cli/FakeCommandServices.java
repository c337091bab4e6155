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
    public Optional<String> elsewhere = Optional.empty();
    public List<String> obstacles = List.of();

    public List<String> missing = List.of();
    public List<String> stoppers = List.of();
    public Optional<NodeLocation> location = Optional.empty();
    public List<Finding> findings = List.of();
    public final Map<Path, String> written = new HashMap<>();
    public final List<Network.Held> hostAddresses =
            new ArrayList<>(List.of(held("eth0", "192.0.2.1", 24), held("eth1", "10.0.0.251", 24)));
    List<String> warnings = List.of();
    public List<String> refusals = List.of();
    List<String> notes = List.of();
    public Desired started;
    public Path detached;
    public boolean forced;

    @Override
    public Optional<String> environment(String name) {
        return Optional.ofNullable(environment.get(name));
    }

    @Override
    public Map<Integer, String> errors(String text) {
        return Map.of();
    }

    /** The simulated user's answer to every prompt. An empty Optional simulates having no terminal. */
    public Optional<String> answer = Optional.empty();

    public String asked = "";

    @Override
    public Optional<String> ask(String question) {
        asked = question;
        return Optional.ofNullable(typed.poll()).or(() -> answer);
    }

    /** Simulated user input. Each prompt consumes one line. */
    public final Deque<String> typed = new ArrayDeque<>();

    public final List<String> prompts = new ArrayList<>();

    @Override
    public Optional<String> askUnlessEnded(String question) {
        prompts.add(question);
        return Optional.ofNullable(typed.poll());
    }

    @Override
    public Configuration load(Path file) {
        Desired desired = new Desired(List.of(), Settings.DEFAULT);
        return switch (file.toString()) {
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
        return missing;
    }

    @Override
    public List<String> refusedByReload(Path file, boolean isReplacement) {
        return List.of();
    }

    @Override
    public List<String> stopsService(Path file, Desired desired) {
        return stoppers;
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
        started = request.desired();
        throw new CommandFailure(ExitCode.FAILED, "started");
    }

    @Override
    public PinnedNode pinned(Path pinPath) {
        return new FakePins(pinPath);
    }

    private final class FakePins implements PinnedNode {
        private final Path pinPath;

        FakePins(Path pinPath) {
            this.pinPath = pinPath;
        }

        @Override
        public List<Change> reload() {
            if (pinPath.equals(Path.of("/none"))) {
                throw new CommandFailure(ExitCode.UNREACHABLE, "no weir runs on /none");
            }
            return CHANGES;
        }

        @Override
        public List<Change> difference(Desired wanted) {
            return CHANGES;
        }

        @Override
        public List<String> detach(boolean force) {
            if (pinPath.equals(Path.of("/broken"))) {
                throw new IllegalStateException("broken");
            }
            detached = pinPath;
            forced = force;
            return List.of("removed 3 pins");
        }

        @Override
        public StatusView status() {
            if (pinPath.equals(Path.of("/none"))) {
                throw new CommandFailure(ExitCode.UNREACHABLE, "nothing is pinned under /none");
            }
            return new StatusView(
                    elsewhere.isPresent() ? List.of() : List.of(new StatusView.InterfaceView("eth0", "tc")),
                    elsewhere,
                    List.of(new StatusView.ListenerView(
                            "192.0.2.80:80", "tcp", new TreeMap<>(Map.of("10.0.0.1:80", 100.0)))),
                    List.of(),
                    List.of(),
                    List.of(new StatusView.TargetView(
                            "10.0.0.1:80", 20, new StatusView.VolumeView(1, 3, 300, 4, 4000))),
                    List.of(new StatusView.VerdictView("passed", "not_service", 7)),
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
            public List<Held> addresses() {
                return List.copyOf(hostAddresses);
            }

            @Override
            public Optional<String> interfaceTo(IpAddress address) {
                return Optional.of(address.toString().startsWith("10.") ? "eth1" : "eth0");
            }
        };
    }

    public static Network.Held held(String name, String address, int prefix) {
        IpAddress own = IpAddress.parse(address);
        return new Network.Held(name, own, new Cidr(own, prefix));
    }

    @Override
    public void writeShared(Path file, String text) {
        written.put(file, text);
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
        written.put(file, text);
    }

    @Override
    public List<Finding> examine(Path config) {
        return findings;
    }

    public String token = "";

    /**
     * The peer's reply to a cluster join: its keyring, a NUL byte, and its configuration file. An empty Optional
     * simulates an unreachable peer.
     */
    public Optional<String> welcome = Optional.empty();

    @Override
    public String join(String node, String token) {
        this.token = token;
        return welcome.orElseThrow(() -> new CommandFailure(ExitCode.FAILED, "cannot reach " + node));
    }

    @Override
    public void expectStart() {}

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
    public Desired served(Desired own, Path file) {
        return own;
    }

    @Override
    public List<String> risksOnHost(Desired desired) {
        return List.of();
    }
}
