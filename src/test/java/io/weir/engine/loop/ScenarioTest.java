package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Conditions;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.Snapshot;
import io.weir.engine.Tally;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.Command;
import io.weir.model.CircuitBreaker;
import io.weir.model.ControlPlane;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.policy.HealthTrack;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Replays the transcripts in {@code scenarios/} against the engine. A line that starts with {@code >} is an input
 * event. The lines below it are the expected writes to the data path, in order. A line that starts with {@code !} is
 * the engine's expected response to the caller.
 */
class ScenarioTest {

    static Stream<Path> scenarios() throws IOException, URISyntaxException {
        Path folder = Path.of(Objects.requireNonNull(ScenarioTest.class.getResource("/scenarios"))
                .toURI());
        try (Stream<Path> files = Files.list(folder)) {
            return files.sorted().toList().stream();
        }
    }

    @ParameterizedTest
    @MethodSource("scenarios")
    void the_engine_produces_the_recorded_transcript(Path file) throws IOException {
        Run run = new Run();
        for (String line : Files.readAllLines(file)) {
            if (line.startsWith("#") || line.isBlank()) {
                run.transcript.append(line).append('\n');
            } else if (line.startsWith("> ")) {
                run.transcript.append(line).append('\n');
                run.happen(line.substring(2));
            }
        }

        assertThat(run.transcript.toString()).isEqualTo(Files.readString(file));
    }

    private static final class Run {
        private final StringBuilder transcript = new StringBuilder();
        private final Rig rig = new Rig();
        private Settings settings = Settings.DEFAULT;

        void happen(String line) {
            String name = line.contains(" ") ? line.substring(0, line.indexOf(' ')) : line;
            String rest = line.substring(Math.min(line.length(), name.length() + 1));
            switch (name) {
                case "links" -> rig.links(rest);
                case "paths" -> rig.tell(new Event.PathsChanged(paths(rest)));
                case "names" -> rig.tell(new Event.NamesResolved(names(rest)));
                case "settings" -> settings = settings(rest);
                case "apply" ->
                    printAnswer(rest.isBlank() ? rig.apply(settings) : rig.apply(settings, rest.split(" & ")));
                case "add" -> command(new Event.AddProxy(ProxyText.proxy(rest)));
                case "remove" -> command(new Event.RemoveProxy(rest));
                case "route" -> command(new Event.AddRoute(first(rest), ProxyText.route(after(rest))));
                case "unroute" -> command(new Event.RemoveRoute(first(rest), ProxyText.source(after(rest))));
                case "add-sni" -> command(new Event.AddSniRoute(first(rest), ProxyText.sniRoute(after(rest))));
                case "replace-sni" -> command(new Event.ReplaceSniRoute(first(rest), ProxyText.sniRoute(after(rest))));
                case "remove-sni" -> command(new Event.RemoveSniRoute(first(rest), after(rest)));
                case "targets" ->
                    command(new Event.ReplaceTargets(
                            first(rest), Optional.empty(), ProxyText.group(after(after(rest)))));
                case "attach" -> command(new Event.SetAttached(List.of(rest.split(" ")), true));
                case "detach" -> command(new Event.SetAttached(List.of(rest.split(" ")), false));
                case "wait" -> rig.pass(Long.parseLong(rest.replace(" s", "")) * 1000);
                case "check" -> rig.tell(new Event.HealthChanged(Map.of(target(rest), Optional.of(checked(rest)))));
                case "unchecked" -> rig.tell(new Event.HealthChanged(Map.of(target(rest), Optional.empty())));
                case "failures" ->
                    rig.tell(new Event.ChecksFailed(Map.of(target(rest), Long.valueOf(after(after(rest))))));
                case "force" ->
                    command(new Event.ForceHealth(
                            target(rest).proxy(), target(rest).endpoint(), forced(after(after(rest)))));
                case "drain" ->
                    command(new Event.StartDrain(proxy(rest), target(rest).endpoint(), timeout(rest)));
                case "undrain" ->
                    command(new Event.Undrain(proxy(rest), target(rest).endpoint()));
                case "circuit" ->
                    command(new Event.ForceCircuit(
                            proxy(rest),
                            target(rest).endpoint(),
                            Event.CircuitAction.valueOf(after(after(rest)).toUpperCase(Locale.ROOT))));
                case "limit" -> command(new Event.LimitRates(limits(rest)));
                case "unlimit" -> command(new Event.ClearRateLimits());

                case "tally" -> tally(rest);
                case "flows-of" -> {
                    String[] words = rest.split(" ");
                    rig.flowsByProxy.put(words[0] + " to " + words[1], Long.valueOf(words[2]));
                }
                case "oldest-flow-begins" -> rig.flowsSince.put(Integer.valueOf(rest), rig.now);
                case "flows-end" -> rig.flowsSince.remove(Integer.valueOf(rest));
                case "flows" -> rig.flows.put(Integer.valueOf(first(rest)), Long.valueOf(after(rest)));
                case "refuse" ->
                    rig.dataplane.refuses = write -> WriteText.of(write).startsWith(rest) && !rest.isBlank();
                case "empty" -> rig.dataplane.emptyGroups = true; // lets the fake data path accept empty groups
                case "restart" -> rig.restart();
                case "hooks" ->
                    rig.engine
                            .snapshot()
                            .hooks()
                            .forEach(hook -> print(hook.interfaceName() + " "
                                    + hook.purposes() + " "
                                    + hook.attached().map(Object::toString).orElse("-") + ": "
                                    + hook.why()));
                case "status" -> status();
                default -> throw new IllegalArgumentException("unknown scenario command:" + line);
            }
            rig.dataplane.takeWrites().forEach(write -> print(WriteText.of(write)));
        }

        private void status() {
            Snapshot snapshot = rig.engine.snapshot();
            print(snapshot.synchronised() ? "synchronised" : "not synchronised");
            snapshot.lastError().ifPresent(error -> print("last error: " + error));
            snapshot.proxies()
                    .forEach(proxy -> proxy.targets()
                            .forEach(target -> print(proxy.proxy().name() + " "
                                    + target.endpoint().map(Object::toString).orElse("?") + " weight " + target.weight()
                                    + " "
                                    + target.reason().text())));
            Conditions conditions = snapshot.conditions();
            conditions.drains().keySet().stream()
                    .sorted()
                    .map(target -> conditions.drain(target).orElseThrow())
                    .forEach(drain -> print("drain of " + drain.target() + ": " + drain.state() + ", " + drain.current()
                            + " of " + drain.initial() + " connections left"));
            conditions.circuits().keySet().stream()
                    .sorted()
                    .forEach(target -> print("circuit of " + target + ": "
                            + conditions.circuit(target).state() + " "
                            + conditions.circuit(target).why()));
        }

        /**
         * Sets a target's counters from a text such as {@code 1 active 5 syns 9}. The first word is the target's index,
         * and the rest are pairs of a counter's name and its value.
         */
        private void tally(String text) {
            Map<String, Long> counts = new HashMap<>();
            String[] words = text.split(" ");
            for (int i = 1; i < words.length; i += 2) {
                counts.put(words[i], Long.valueOf(words[i + 1]));
            }
            rig.tallies.put(
                    Integer.valueOf(words[0]),
                    new Tally(
                            counts.getOrDefault("active", 0L),
                            counts.getOrDefault("syns", 0L),
                            counts.getOrDefault("handshakes", 0L),
                            counts.getOrDefault("resets", 0L),
                            counts.getOrDefault("timeouts", 0L),
                            counts.getOrDefault("early", 0L)));
        }

        /**
         * Parses a rate limit such as {@code source 10 20}: per source, 10 connections a second, with a burst of 20.
         */
        private static RateLimits limits(String text) {
            String[] words = text.split(" ");
            Rate rate = new Rate(Integer.parseInt(words[1]), Integer.parseInt(words[2]));
            return words[0].equals("source") ? RateLimits.ofSources(rate) : RateLimits.ofTargets(rate);
        }

        /**
         * Parses the proxy name and the target at the start of a text such as {@code web 10.0.0.1:8080}. The name
         * {@code *} stands for all proxies.
         */
        private static ProxyTarget target(String text) {
            String[] words = text.split(" ");
            return new ProxyTarget(words[0], Endpoint.parse(words[1]));
        }

        private static Optional<String> proxy(String text) {
            return Optional.of(first(text)).filter(proxy -> !proxy.equals("*"));
        }

        private static Optional<Duration> timeout(String text) {
            String[] words = text.split(" ");
            return words.length < 3 ? Optional.empty() : Optional.of(Duration.ofSeconds(Long.parseLong(words[2])));
        }

        private static Event.HealthChanged.Checked checked(String text) {
            String[] words = text.split(" ", 4);
            return new Event.HealthChanged.Checked(
                    HealthTrack.Status.valueOf(words[2].toUpperCase(Locale.ROOT)), words.length < 4 ? "" : words[3]);
        }

        private static Optional<Boolean> forced(String text) {
            return switch (text) {
                case "healthy" -> Optional.of(true);
                case "down" -> Optional.of(false);
                default -> Optional.empty();
            };
        }

        private void command(Command command) {
            printAnswer(rig.submit(command));
        }

        private void printAnswer(CompletableFuture<Snapshot> answer) {
            if (!answer.isDone()) {
                print("! waits");
            } else if (answer.isCompletedExceptionally()) {
                Throwable error = answer.exceptionNow();
                Optional<Reason> reason =
                        error instanceof RefusedException refused ? Optional.of(refused.reason()) : Optional.empty();
                print("! " + reason.map(Object::toString).orElse("DATA PATH") + ": " + error.getMessage());
            }
        }

        private void print(String text) {
            transcript.append("  ").append(text).append('\n');
        }

        private static Settings settings(String text) {
            Settings settings = Settings.DEFAULT;
            for (String word : text.split(" ")) {
                settings = switch (word) {
                    case "tc" -> settings.withXdpMode(Settings.XdpMode.TC);
                    case "native" -> settings.withXdpMode(Settings.XdpMode.NATIVE);
                    case "stats" -> settings.withStatsEnabled(true);
                    case "breakers" -> settings.withControl(breakers(settings.control()));
                    case "least-connections" -> settings.withControl(Rig.leastConnections(settings.control()));
                    default -> settings.withReplyInterfaces(Optional.of(List.of(word.split(","))));
                };
            }
            return settings;
        }

        private static ControlPlane breakers(ControlPlane control) {
            CircuitBreaker usual = CircuitBreaker.DEFAULT;
            return new ControlPlane(
                    control.health(),
                    control.drains(),
                    control.loadBalancing(),
                    control.rateLimits(),
                    control.metrics(),
                    control.adminApi(),
                    control.accessLog(),
                    control.dnsCache(),
                    Optional.of(new CircuitBreaker(
                            true,
                            usual.errorThreshold(),
                            usual.errorRateThreshold(),
                            usual.halfOpenRequests(),
                            usual.resetTimeout(),
                            usual.minRequests(),
                            usual.window())),
                    control.cluster(),
                    control.vrrpNotifyFifo());
        }

        private static Map<Endpoint, String> paths(String text) {
            Map<Endpoint, String> paths = new HashMap<>();
            Arrays.stream(text.split(" "))
                    .filter(word -> !word.isBlank())
                    .map(word -> word.split("="))
                    .forEach(sides -> paths.put(Endpoint.parseTarget(sides[0]), sides[1]));
            return paths;
        }

        private static Map<String, List<IpAddress>> names(String text) {
            Map<String, List<IpAddress>> names = new HashMap<>();
            Arrays.stream(text.split(" "))
                    .map(word -> word.split("="))
                    .forEach(sides -> names.put(
                            sides[0],
                            Arrays.stream(sides[1].split(","))
                                    .map(IpAddress::parse)
                                    .toList()));
            return names;
        }

        private static String first(String text) {
            return text.substring(0, text.indexOf(' '));
        }

        private static String after(String text) {
            return text.substring(text.indexOf(' ') + 1);
        }
    }
}
