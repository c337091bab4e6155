package io.weir.node.checks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.api.Operations;
import io.weir.api.TargetHealth;
import io.weir.config.ConfigFile;
import io.weir.engine.Notice.HealthNotice;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Listing;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.node.discovery.NoSources;
import io.weir.node.operations.EngineOperations;
import io.weir.policy.Circuit;
import io.weir.policy.HealthTrack;
import io.weir.probe.CheckError;
import io.weir.probe.CheckResult;
import io.weir.probe.DsrCheckRouter;
import io.weir.probe.NameResolver;
import io.weir.probe.NameResolver.Answer;
import io.weir.probe.NameResolver.Result;
import io.weir.probe.NameStatus;
import io.weir.testing.MemoryDataplane;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a node's health checks and DNS lookups, with loopback servers, a fake resolver and a fake data path. */
class TargetProbesTest {

    private static final String LIVE = "127.0.0.1";
    private static final String DEAD = "127.0.0.2";

    private final Engine engine =
            new Engine(new MemoryDataplane(), (CountedFlows) index -> 0, TargetCounters.NONE, Outbox.NONE).start();
    private final Map<String, List<String>> records = new ConcurrentHashMap<>();
    private ServerSocket server;
    private TargetProbes probes;
    private Operations loadBalancer;

    @TempDir
    Path directory;

    @BeforeEach
    void listen() throws IOException {
        server = new ServerSocket(0, 50, InetAddress.ofLiteral(LIVE));
        engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
    }

    @AfterEach
    void stop() throws IOException {
        if (probes != null) {
            probes.close();
        }
        engine.close();
        server.close();
    }

    @Test
    void a_target_that_refuses_connections_is_reported_unhealthy_and_gets_weight_0() throws Exception {
        start(config(true, target(LIVE, 50, "") + target(DEAD, 50, "")));
        try (Subscription<HealthNotice> notices = loadBalancer.health().subscribe(16)) {
            await(() -> targets().getLast().reason().text().equals("unhealthy: connection refused"));
            await(() -> weights().equals(List.of(100, 0)));

            TargetHealth dead =
                    loadBalancer.health().find("web", endpoint(DEAD)).orElseThrow();
            assertThat(dead.status()).isEqualTo(HealthTrack.Status.UNHEALTHY);
            assertThat(dead.error()).isEqualTo("connection refused");
            assertThat(dead.since()).isPresent();
            assertThat(loadBalancer.health().unhealthy())
                    .extracting(TargetHealth::target)
                    .containsExactly(dead.target());
            assertThat(loadBalancer.health().isHealthy("web", endpoint(LIVE))).isTrue();
            assertThat(loadBalancer.health().isAllHealthy("web")).isFalse();

            loadBalancer.apply(
                    config(true, target(LIVE, 50, ":health-check {:type :none}") + target(LIVE + "0", 50, "")));
            loadBalancer.apply(config(true, target(LIVE, 50, "") + target(DEAD, 50, "")));
            await(() -> weights().equals(List.of(100, 0)));
            await(() -> notices.take(16).stream()
                    .anyMatch(notice -> notice.target().endpoint().equals(endpoint(DEAD))));
        }
    }

    @Test
    void a_health_check_failure_is_classified_by_its_error_type_and_not_by_its_message() throws Exception {
        start(config(false, target(LIVE, 50, "") + target(DEAD, 50, "")));
        EngineReporter reporter = new EngineReporter(engine);
        HealthTrack unhealthy =
                new HealthTrack(HealthCheck.DEFAULT, HealthTrack.Status.UNHEALTHY, 0, 1, OptionalLong.of(0));
        ProxyTarget unreachable = new ProxyTarget("web", endpoint(LIVE));
        ProxyTarget refusing = new ProxyTarget("web", endpoint(DEAD));

        // Report a failure with a misleading message. The node must classify the failure by its type,
        // CONNECTION_REFUSED, and not by the message.
        reporter.onResult(
                refusing,
                new CheckResult.Failed(CheckError.CONNECTION_REFUSED, Duration.ZERO, "this host has no route"));
        reporter.onChange(refusing, unhealthy);
        reporter.onResult(
                unreachable, new CheckResult.Failed(CheckError.NETWORK_UNREACHABLE, Duration.ZERO, "any text"));
        reporter.onChange(unreachable, unhealthy);

        await(() -> engine.state().checks().error(unreachable).equals("any text"));
        assertThat(engine.state().checks().localFaults()).containsExactly(unreachable);
    }

    @Test
    void failed_checks_open_a_circuit_breaker_that_a_reload_has_enabled() throws Exception {
        String targets = target(LIVE, 50, "") + target(DEAD, 50, "");
        start(config(true, targets));
        await(() -> weights().equals(List.of(100, 0)));

        loadBalancer.apply(
                config(true, targets, ":circuit-breaker {:enabled true :error-threshold 1 :min-requests 1}"));

        await(() -> engine.state().circuit(new ProxyTarget("web", endpoint(DEAD))) instanceof Circuit.Open);
    }

    @Test
    void disabling_checks_restores_the_weight_of_an_unhealthy_target() throws Exception {
        start(config(true, target(LIVE, 50, "") + target(DEAD, 50, "")));
        await(() -> weights().equals(List.of(100, 0)));

        loadBalancer.apply(config(false, target(LIVE, 50, "") + target(DEAD, 50, "")));

        await(() -> weights().equals(List.of(50, 50)));
        assertThat(loadBalancer.health().list())
                .allSatisfy(target -> assertThat(target.checks()).isEmpty());
        assertThatThrownBy(() -> loadBalancer.health().checkNow("web", endpoint(LIVE)))
                .isInstanceOf(RefusedException.class)
                .hasMessageContaining("has no target " + endpoint(LIVE) + " that is checked");
    }

    @Test
    void health_checks_can_run_on_demand_and_against_any_address() throws Exception {
        start(config(true, target(LIVE, 50, "") + target(DEAD, 50, "")));

        CheckResult result = loadBalancer
                .health()
                .checkNow("web", endpoint(LIVE))
                .toCompletableFuture()
                .get(5, TimeUnit.SECONDS);

        assertThat(result).isInstanceOf(CheckResult.Passed.class);
        assertThat(loadBalancer.health().tcp(endpoint(DEAD), Duration.ofSeconds(1)))
                .isInstanceOf(CheckResult.Failed.class);
    }

    @Test
    void a_manual_health_override_takes_precedence_over_checks_until_it_is_removed() throws Exception {
        start(config(true, target(LIVE, 50, "") + target(DEAD, 50, "")));
        await(() -> weights().equals(List.of(100, 0)));

        loadBalancer.health().force("web", endpoint(DEAD), true);
        assertThat(weights()).containsExactly(50, 50);
        loadBalancer.health().force("web", endpoint(LIVE), false);
        assertThat(weights()).containsExactly(0, 100);
        loadBalancer.health().release("web", endpoint(DEAD));
        loadBalancer.health().release("web", endpoint(LIVE));
        assertThat(weights()).containsExactly(100, 0);
    }

    @Test
    void a_target_follows_dns_changes_but_keeps_its_addresses_if_a_lookup_fails() throws Exception {
        records.put("web.test", List.of("10.0.0.1", "10.0.0.2"));
        start(config(false, "{:host \"web.test\" :port 80 :weight 60 :dns-refresh-seconds 1}" + target(LIVE, 40, "")));
        assertThat(targets()).extracting(TargetStatus::weight).containsExactly(30, 30, 40);

        records.put("web.test", List.of("10.0.0.3"));
        await(() -> targets().getFirst().endpoint().equals(Optional.of(Endpoint.of("10.0.0.3", 80))));
        assertThat(weights()).containsExactly(60, 40);

        records.clear();
        try (Subscription<NameStatus> lookups = loadBalancer.dns().subscribe(16)) {
            NameStatus after = loadBalancer
                    .dns()
                    .resolveNow("web.test")
                    .toCompletableFuture()
                    .get(5, TimeUnit.SECONDS);
            assertThat(after.lastError()).contains("no such name");
            assertThat(lookups.next(Duration.ofSeconds(5))).isPresent();
        }
        loadBalancer.apply(config(false, "{:host \"web.test\" :port 81 :weight 60}" + target(LIVE, 40, "")));
        assertThat(targets().getFirst().endpoint()).contains(Endpoint.of("10.0.0.3", 81));
        assertThat(loadBalancer.dns().of("web"))
                .extracting(NameStatus::addresses)
                .containsExactly(List.of(IpAddress.parse("10.0.0.3")));
    }

    @Test
    void an_address_keeps_its_health_and_drain_state_while_briefly_missing_from_dns() throws Exception {
        String drained = "127.0.0.3";
        records.put("web.test", List.of(LIVE, DEAD, drained));
        start(config(true, "{:host \"web.test\" :port " + server.getLocalPort() + "}"));
        loadBalancer.health().force("web", endpoint(drained), true);
        loadBalancer.drains().start("web", endpoint(drained));
        await(() -> weights().equals(List.of(100, 0, 0)));

        for (int i = 0; i < 3; i++) {
            lookUp("web.test", List.of(LIVE));
        }
        await(() -> targets().size() == 1);
        lookUp("web.test", List.of(LIVE, DEAD, drained));
        await(() -> targets().size() == 3);

        assertThat(targets())
                .extracting(target -> target.reason().text())
                .containsExactly(
                        "took over from drained and unhealthy targets", "unhealthy: connection refused", "drained");
    }

    @Test
    void a_change_of_the_local_resolver_files_triggers_an_immediate_lookup() throws Exception {
        AtomicInteger version = new AtomicInteger();
        records.put("web.test", List.of("10.0.0.1"));
        start(config(false, "{:host \"web.test\" :port 80 :dns-refresh-seconds 3600}"), new NameResolver() {
            @Override
            public CompletableFuture<Answer> resolve(String host) {
                return answer(host);
            }

            @Override
            public Object hostsFileVersion() {
                return version.get();
            }
        });
        records.put("web.test", List.of("10.0.0.2"));
        version.incrementAndGet();
        await(() -> targets().getFirst().endpoint().equals(Optional.of(Endpoint.of("10.0.0.2", 80))));
    }

    private void lookUp(String host, List<String> answer) throws Exception {
        records.put(host, answer);
        loadBalancer.dns().resolveNow(host).toCompletableFuture().get(5, TimeUnit.SECONDS);
    }

    @Test
    void an_optional_target_with_an_unresolvable_name_does_not_block_startup() throws Exception {
        start(config(false, "{:host \"web.test\" :port 80 :optional true}"));
        assertThat(targets().getFirst().endpoint()).isEmpty();

        lookUp("web.test", List.of("10.0.0.7"));
        await(() -> targets().getFirst().endpoint().equals(Optional.of(Endpoint.of("10.0.0.7", 80))));
    }

    @Test
    void startup_fails_if_a_target_name_does_not_resolve_and_has_no_cached_address() throws Exception {
        String target = "{:host \"web.test\" :port 80}";
        assertThatThrownBy(() -> start(config(false, target)))
                .isInstanceOf(RefusedException.class)
                .hasMessage("no address is known for the target web.test: no such name");
        probes.close();

        Files.writeString(directory.resolve("names"), "web.test 10.0.0.7\n");
        start(config(false, target));
        assertThat(targets().getFirst().endpoint()).contains(Endpoint.of("10.0.0.7", 80));
    }

    @Test
    void a_newly_added_target_has_weight_0_until_its_host_name_resolves() throws Exception {
        start(config(false, target(LIVE, 100, "")));
        loadBalancer.apply(config(
                false, "{:host \"late.test\" :port 80 :weight 60 :dns-refresh-seconds 1}" + target(LIVE, 40, "")));
        assertThat(targets()).extracting(target -> target.reason().text()).startsWith("unresolved");
        assertThat(weights()).containsExactly(0, 100);

        records.put("late.test", List.of("10.0.0.9"));
        await(() -> weights().equals(List.of(60, 40)));
    }

    @Test
    void removing_a_target_frees_its_latency_statistics() throws Exception {
        start(config(true, target(LIVE, 50, "") + target(DEAD, 50, "")));
        Map<?, ?> latencies = assertThat(probes.latencies())
                .extracting("targets", InstanceOfAssertFactories.MAP)
                .hasSize(2)
                .actual();

        loadBalancer.apply(config(true, target(LIVE, 100, "")));

        await(() -> latencies.size() == 1);
    }

    @Test
    void startup_does_not_wait_for_the_health_checks_of_targets_discovered_later() throws IOException {
        String hangingCheck = ":health-check {:type :http :interval-ms 300000 :timeout-ms 60000}";
        start(config(true, "{:srv \"a\" :optional true " + hangingCheck + "}"), this::answer);
        try (ServerSocket laterServer = new ServerSocket(0, 50, InetAddress.ofLiteral(LIVE))) {
            discover(endpoint(LIVE));
            assertThat(probes.startupBlocker()).isPresent();

            discover(Endpoint.of(LIVE, laterServer.getLocalPort()));
            assertThat(probes.startupBlocker()).isEmpty();
        }
    }

    private void discover(Endpoint target) {
        Listing listing = new Listing(List.of(new Listing.Member(target, 100, 0, Optional.empty())), Set.of());
        engine.report(new Event.Discovered(Map.of("srv:a", listing)));
        await(() -> targets().getFirst().endpoint().equals(Optional.of(target))
                && engine.state().checks().awaitsFirstCheck(new ProxyTarget("web", target)));
    }

    private void start(Desired desired) {
        start(desired, this::answer);
        probes.awaitFirstChecks();
    }

    private void start(Desired desired, NameResolver resolver) {
        probes = new TargetProbes(
                engine, resolver, Optional.of(directory.resolve("names")), NoSources.of(engine), DsrCheckRouter.NONE);
        loadBalancer = new EngineOperations(engine, probes, () -> {});
        probes.start(desired, Set.of());
        loadBalancer.apply(desired);
    }

    private CompletableFuture<Answer> answer(String host) {
        Result noRecords = Result.notFound("no such name");
        List<IpAddress> found = records.getOrDefault(host, List.of()).stream()
                .map(IpAddress::parse)
                .toList();
        return CompletableFuture.completedFuture(
                new Answer(found.isEmpty() ? noRecords : new Result(found, List.of(), "", false), noRecords));
    }

    private List<TargetStatus> targets() {
        return loadBalancer.proxies().find("web").orElseThrow().targets();
    }

    private List<Integer> weights() {
        return targets().stream().map(TargetStatus::weight).toList();
    }

    private Endpoint endpoint(String address) {
        return Endpoint.of(address, server.getLocalPort());
    }

    private String target(String address, int weight, String options) {
        return "{:ip \"" + address + "\" :port " + server.getLocalPort() + " :weight " + weight + " " + options + "} ";
    }

    private static Desired config(boolean checksEnabled, String targets) {
        return config(checksEnabled, targets, "");
    }

    private static Desired config(boolean checksEnabled, String targets, String settings) {
        return ConfigFile.parse(
                "{:proxies [{:name \"web\" :listen {:interfaces [\"eth0\"] :port 80} :default-target [" + targets
                        + "]}] :settings {:health-check-enabled " + checksEnabled + " " + settings
                        + " :health-check-defaults {:interval-ms 1000 :timeout-ms 500 :unhealthy-threshold 1}}}",
                "config.edn");
    }

    private static void await(BooleanSupplier condition) {
        long deadline = System.nanoTime() + Duration.ofSeconds(20).toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime()).as("timed out").isLessThan(deadline);
            LockSupport.parkNanos(10_000_000);
        }
    }
}
