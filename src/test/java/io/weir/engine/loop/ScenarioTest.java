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
        Path directory = Path.of(Objects.requireNonNull(ScenarioTest.class.getResource("/scenarios"))
                .toURI());
        try (Stream<Path> files = Files.list(directory)) {
            return files.sorted().toList().stream();
        }
    }

    @ParameterizedTest
    @MethodSource("scenarios")
    void the_engine_produces_the_recorded_transcript(Path file) throws IOException {
        Replay replay = new Replay();
        for (String line : Files.readAllLines(file)) {
            if (line.startsWith("#") || line.isBlank()) {
                replay.transcript.append(line).append('\n');
            } else if (line.startsWith("> ")) {
                replay.transcript.append(line).append('\n');
                replay.execute(line.substring(2));
            }
        }

        assertThat(replay.transcript.toString()).isEqualTo(Files.readString(file));
    }

    private static final class Replay {
        private final StringBuilder transcript = new StringBuilder();
        private final EngineFixture fixture = new EngineFixture();
        private Settings settings = Settings.DEFAULT;

        void execute(String line) {
            String name = line.contains(" ") ? line.substring(0, line.indexOf(' ')) : line;
            String rest = line.substring(Math.min(line.length(), name.length() + 1));
            switch (name) {
                case "links" -> fixture.setLinks(rest);
                case "paths" -> fixture.report(new Event.PathsChanged(paths(rest)));
                case "names" -> fixture.report(new Event.NamesResolved(names(rest)));
                case "settings" -> settings = settings(rest);
                case "apply" ->
                    printResult(rest.isBlank() ? fixture.apply(settings) : fixture.apply(settings, rest.split(" & ")));
                case "add" -> submit(new Event.AddProxy(ProxyText.proxy(rest)));
                case "remove" -> submit(new Event.RemoveProxy(rest));
                case "route" -> submit(new Event.AddRoute(firstWord(rest), ProxyText.route(tail(rest))));
                case "unroute" -> submit(new Event.RemoveRoute(firstWord(rest), ProxyText.source(tail(rest))));
                case "add-sni" -> submit(new Event.AddSniRoute(firstWord(rest), ProxyText.sniRoute(tail(rest))));
                case "replace-sni" ->
                    submit(new Event.ReplaceSniRoute(firstWord(rest), ProxyText.sniRoute(tail(rest))));
                case "remove-sni" -> submit(new Event.RemoveSniRoute(firstWord(rest), tail(rest)));
                case "targets" ->
                    submit(new Event.ReplaceTargets(
                            firstWord(rest), Optional.empty(), ProxyText.group(tail(tail(rest)))));
                case "attach" -> submit(new Event.SetAttached(List.of(rest.split(" ")), true));
                case "detach" -> submit(new Event.SetAttached(List.of(rest.split(" ")), false));
                case "wait" -> fixture.advance(Long.parseLong(rest.replace(" s", "")) * 1000);
                case "check" ->
                    fixture.report(new Event.HealthChanged(Map.of(target(rest), Optional.of(checkResult(rest)))));
                case "unchecked" -> fixture.report(new Event.HealthChanged(Map.of(target(rest), Optional.empty())));
                case "failures" ->
                    fixture.report(new Event.ChecksFailed(Map.of(target(rest), Long.valueOf(tail(tail(rest))))));
                case "force" ->
                    submit(new Event.ForceHealth(
                            target(rest).proxy(), target(rest).endpoint(), healthOverride(tail(tail(rest)))));
                case "drain" ->
                    submit(new Event.StartDrain(proxy(rest), target(rest).endpoint(), timeout(rest)));
                case "undrain" ->
                    submit(new Event.Undrain(proxy(rest), target(rest).endpoint()));
                case "circuit" ->
                    submit(new Event.ForceCircuit(
                            proxy(rest),
                            target(rest).endpoint(),
                            Event.CircuitAction.valueOf(tail(tail(rest)).toUpperCase(Locale.ROOT))));
                case "limit" -> submit(new Event.SetRateLimits(limits(rest)));
                case "unlimit" -> submit(new Event.ClearRateLimits());

                case "tally" -> setCounters(rest);
                case "flows-of" -> {
                    String[] words = rest.split(" ");
                    fixture.flowsByProxy.put(words[0] + " to " + words[1], Long.valueOf(words[2]));
                }
                case "oldest-flow-begins" -> fixture.oldestFlowStartMs.put(Integer.valueOf(rest), fixture.nowMs);
                case "flows-end" -> fixture.oldestFlowStartMs.remove(Integer.valueOf(rest));
                case "flows" -> fixture.flows.put(Integer.valueOf(firstWord(rest)), Long.valueOf(tail(rest)));
                case "refuse" ->
                    fixture.dataplane.failsWrite = write -> WriteText.of(write).startsWith(rest) && !rest.isBlank();
                case "empty" ->
                    fixture.dataplane.allowsEmptyGroups = true; // lets the fake data path accept empty groups
                case "restart" -> fixture.restart();
                case "hooks" ->
                    fixture.engine
                            .snapshot()
                            .hooks()
                            .forEach(hook -> print(hook.interfaceName() + " "
                                    + hook.purposes() + " "
                                    + hook.attached().map(Object::toString).orElse("-") + ": "
                                    + hook.why()));
                case "status" -> printStatus();
                default -> throw new IllegalArgumentException("unknown scenario command:" + line);
            }
            fixture.dataplane.takeWrites().forEach(write -> print(WriteText.of(write)));
        }

        private void printStatus() {
            Snapshot snapshot = fixture.engine.snapshot();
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
        private void setCounters(String text) {
            Map<String, Long> counts = new HashMap<>();
            String[] words = text.split(" ");
            for (int i = 1; i < words.length; i += 2) {
                counts.put(words[i], Long.valueOf(words[i + 1]));
            }
            fixture.counters.put(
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
            return Optional.of(firstWord(text)).filter(proxy -> !proxy.equals("*"));
        }

        private static Optional<Duration> timeout(String text) {
            String[] words = text.split(" ");
            return words.length < 3 ? Optional.empty() : Optional.of(Duration.ofSeconds(Long.parseLong(words[2])));
        }

        private static Event.HealthChanged.Result checkResult(String text) {
            String[] words = text.split(" ", 4);
            return new Event.HealthChanged.Result(
                    HealthTrack.Status.valueOf(words[2].toUpperCase(Locale.ROOT)), words.length < 4 ? "" : words[3]);
        }

        private static Optional<Boolean> healthOverride(String text) {
            return switch (text) {
                case "healthy" -> Optional.of(true);
                case "down" -> Optional.of(false);
                default -> Optional.empty();
            };
        }

        private void submit(Command command) {
            printResult(fixture.submit(command));
        }

        private void printResult(CompletableFuture<Snapshot> result) {
            if (!result.isDone()) {
                print("! waits");
            } else if (result.isCompletedExceptionally()) {
                Throwable error = result.exceptionNow();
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
                    case "breakers" -> settings.withControl(withBreakers(settings.control()));
                    case "least-connections" ->
                        settings.withControl(EngineFixture.leastConnections(settings.control()));
                    default -> settings.withReplyInterfaces(Optional.of(List.of(word.split(","))));
                };
            }
            return settings;
        }

        private static ControlPlane withBreakers(ControlPlane control) {
            CircuitBreaker defaults = CircuitBreaker.DEFAULT;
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
                            defaults.errorThreshold(),
                            defaults.errorRateThreshold(),
                            defaults.halfOpenRequests(),
                            defaults.resetTimeout(),
                            defaults.minRequests(),
                            defaults.window())),
                    control.cluster(),
                    control.vrrpNotifyFifo());
        }

        private static Map<Endpoint, String> paths(String text) {
            Map<Endpoint, String> paths = new HashMap<>();
            Arrays.stream(text.split(" "))
                    .filter(word -> !word.isBlank())
                    .map(word -> word.split("="))
                    .forEach(parts -> paths.put(Endpoint.parseTarget(parts[0]), parts[1]));
            return paths;
        }

        private static Map<String, List<IpAddress>> names(String text) {
            Map<String, List<IpAddress>> names = new HashMap<>();
            Arrays.stream(text.split(" "))
                    .map(word -> word.split("="))
                    .forEach(parts -> names.put(
                            parts[0],
                            Arrays.stream(parts[1].split(","))
                                    .map(IpAddress::parse)
                                    .toList()));
            return names;
        }

        private static String firstWord(String text) {
            return text.substring(0, text.indexOf(' '));
        }

        private static String tail(String text) {
            return text.substring(text.indexOf(' ') + 1);
        }
    }
}
