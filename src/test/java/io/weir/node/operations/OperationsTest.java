package io.weir.node.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.api.InterruptedWaitException;
import io.weir.api.Operations;
import io.weir.api.Routes;
import io.weir.engine.DataplaneException;
import io.weir.engine.Notice;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.image.Write;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.lab.Await;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import io.weir.testing.MemoryDataplane;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the Java API on a running engine with an in-memory data path. */
class OperationsTest {

    private static final Source OFFICE = new Source.Host("office.example");
    private static final Source LAN = new Source.Prefix(Cidr.parse("192.168.0.0/16"));

    private final AtomicBoolean isDnsUp = new AtomicBoolean(true);
    private final MemoryDataplane dataplane = MemoryDataplane.attachedTo("eth0");
    private final Engine engine = new Engine(dataplane, (CountedFlows) index -> 0, TargetCounters.NONE, Outbox.NONE);
    private final Operations loadBalancer = new EngineOperations(
            engine,
            (IdleProbes) name ->
                    isDnsUp.get() && name.equals("office.example") ? List.of(IpAddress.parse("192.0.2.7")) : List.of(),
            () -> {});

    @BeforeEach
    void start() {
        engine.start();
        engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2), "eth1", new Event.Link(3))));
        loadBalancer.apply(new Desired(List.of(proxy("web", 80)), Settings.DEFAULT));
    }

    @AfterEach
    void stop() {
        loadBalancer.close();
    }

    @Test
    void a_change_has_reached_the_data_path_when_the_api_call_returns() {
        loadBalancer.proxies().add(proxy("api", 81));

        assertThat(dataplane.writes)
                .filteredOn(Write.PutService.class::isInstance)
                .extracting(write -> ((Write.PutService) write).key().port())
                .containsExactly(80, 81);
        assertThat(loadBalancer.status().synchronised()).isTrue();

        loadBalancer.proxies().remove("api");

        assertThat(dataplane.writes).anyMatch(Write.RemoveService.class::isInstance);
        assertThat(loadBalancer.proxies().list())
                .extracting(status -> status.proxy().name())
                .containsExactly("web");
        assertThat(loadBalancer.proxies().find("api")).isEmpty();
    }

    @Test
    void a_reload_that_runs_out_of_table_space_waits_until_old_tables_are_freed() {
        // Three reloads use up the space for Maglev tables. Old tables are freed only after a delay, so the fourth
        // reload blocks until another thread advances the clock.
        Thread caller = Thread.currentThread();
        AtomicLong nowMs = new AtomicLong();
        try (Engine manualClockEngine = new Engine(
                        MemoryDataplane.attachedTo("eth0"),
                        (CountedFlows) _ -> 0,
                        TargetCounters.NONE,
                        nowMs::get,
                        Outbox.NONE)
                .start()) {
            manualClockEngine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
            Operations operations = new EngineOperations(manualClockEngine, (IdleProbes) _ -> List.of(), () -> {});
            IntStream.of(11, 12, 13).forEach(weight -> operations.apply(manyProxies(weight)));
            CompletableFuture<Void> clockAdvance = CompletableFuture.runAsync(() -> {
                Await.until("the caller sleeps", () -> caller.getState() == Thread.State.TIMED_WAITING);
                nowMs.set(2_000);
            });

            operations.replace(manyProxies(14));

            clockAdvance.join();
            assertThat(operations.status().desired()).contains(manyProxies(14));
        }
    }

    private static Desired manyProxies(int weight) {
        List<Proxy> proxies = new ArrayList<>();
        for (int port = 1_000; port < 2_600; port++) {
            List<Target> targets = List.of(
                    Target.of(Endpoint.of("10.0.0.1", port), weight), Target.of(Endpoint.of("10.0.0.2", port), 10));
            proxies.add(proxy("p" + port, port).withDefaultGroup(new Group(targets)));
        }
        return new Desired(proxies, Settings.DEFAULT);
    }

    @Test
    void source_routes_can_be_added_and_removed_by_prefix_or_host_name() {
        Routes routes = loadBalancer.routes("web");
        routes.add(new SourceRoute(LAN, group("10.0.0.2"), true));
        routes.add(new SourceRoute(OFFICE, group("10.0.0.3"), false));

        assertThat(routes.list())
                .extracting(Snapshot.RouteStatus::prefixes)
                .containsExactly(List.of(Cidr.parse("192.168.0.0/16")), List.of(Cidr.parse("192.0.2.7/32")));

        routes.replaceTargets(LAN, group("10.0.0.4"));
        routes.remove(OFFICE);

        assertThat(routes.list()).singleElement().satisfies(route -> {
            assertThat(route.route().sessionPersistence()).isTrue();
            assertThat(route.targets())
                    .singleElement()
                    .satisfies(target -> assertThat(target.endpoint()).contains(Endpoint.of("10.0.0.4", 8080)));
        });
    }

    @Test
    void a_source_route_keeps_the_resolved_address_of_its_host_name_when_dns_fails() {
        loadBalancer.routes("web").add(new SourceRoute(OFFICE, group("10.0.0.3"), false));
        isDnsUp.set(false);

        assertRefused(
                Reason.DUPLICATE_ROUTE,
                () -> loadBalancer.routes("web").add(new SourceRoute(OFFICE, group("10.0.0.4"), false)));

        assertThat(loadBalancer.routes("web").list())
                .singleElement()
                .satisfies(route -> assertThat(route.prefixes()).containsExactly(Cidr.parse("192.0.2.7/32")));
    }

    @Test
    void the_status_of_a_target_includes_its_weight_and_its_bpf_map_index() {
        loadBalancer
                .proxies()
                .replaceTargets(
                        "web",
                        new Group(List.of(
                                Target.of(Endpoint.of("10.0.0.1", 8080), 70),
                                Target.of(Endpoint.of("10.0.0.2", 8080), 30))));

        assertThat(loadBalancer.proxies().find("web").orElseThrow().targets())
                .extracting(Snapshot.TargetStatus::weight, Snapshot.TargetStatus::index)
                .containsExactly(
                        org.assertj.core.groups.Tuple.tuple(70, 1), org.assertj.core.groups.Tuple.tuple(30, 2));
    }

    @Test
    void the_interface_list_shows_the_attach_mode() {
        loadBalancer.interfaces().attach(List.of("eth1"));
        loadBalancer.interfaces().detach(List.of("eth1"));

        assertThat(dataplane.writes).anyMatch(write -> write.equals(new Write.Detach("eth1")));
        assertThat(loadBalancer.interfaces().list()).singleElement().satisfies(hook -> {
            assertThat(hook.attached()).contains(Settings.XdpMode.NATIVE);
            assertThat(hook.why()).isEqualTo("the driver has it");
        });
    }

    @Test
    void statistics_can_be_enabled() {
        loadBalancer.enableStatistics(true);

        assertThat(loadBalancer.status().settings())
                .hasValueSatisfying(
                        settings -> assertThat(settings.statsEnabled()).isTrue());
    }

    @Test
    void invalid_changes_are_refused_with_a_specific_reason() {
        assertRefused(Reason.DUPLICATE_NAME, () -> loadBalancer.proxies().add(proxy("web", 81)));
        assertRefused(Reason.LISTENER_CONFLICT, () -> loadBalancer.proxies().add(proxy("api", 80)));
        assertRefused(Reason.UNKNOWN_PROXY, () -> loadBalancer.proxies().remove("api"));
        assertRefused(Reason.UNKNOWN_PROXY, () -> loadBalancer.routes("api").list());
        assertRefused(Reason.UNKNOWN_ROUTE, () -> loadBalancer.routes("web").remove(LAN));
        assertRefused(
                Reason.UNRESOLVED_NAME,
                () -> loadBalancer
                        .routes("web")
                        .add(new SourceRoute(new Source.Host("nowhere.example"), group("10.0.0.2"), false)));
        assertRefused(Reason.UNKNOWN_INTERFACE, () -> loadBalancer.interfaces().attach(List.of("eth9")));
        assertThat(loadBalancer.status().errors()).isZero();
    }

    @Test
    void a_change_stays_in_the_configuration_even_if_the_kernel_refuses_it() {
        dataplane.failsWrite = _ -> true;
        dataplane.failureMessage = _ -> "no";

        assertThatThrownBy(() -> loadBalancer.proxies().add(proxy("api", 81))).isInstanceOf(DataplaneException.class);
        assertThat(loadBalancer.proxies().find("api")).isPresent();
        assertThat(loadBalancer.status().lastError()).contains("no");
    }

    @Test
    void an_interrupted_call_throws_and_keeps_the_interrupt_flag() {
        dataplane.writeLatch = new CountDownLatch(1); // blocks the engine, so that the caller has to wait
        Thread.currentThread().interrupt();

        assertThatThrownBy(() -> loadBalancer.proxies().add(proxy("api", 81)))
                .isInstanceOf(InterruptedWaitException.class);
        assertThat(Thread.interrupted()).isTrue();
        dataplane.writeLatch.countDown();
    }

    private static void assertRefused(Reason reason, org.assertj.core.api.ThrowableAssert.ThrowingCallable call) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        RefusedException.class,
                        refused -> assertThat(refused.reason()).isEqualTo(reason));
    }

    private static Proxy proxy(String name, int port) {
        return new Proxy(
                name,
                new Listen(List.of("eth0"), port, Optional.empty(), Set.of(Protocol.TCP)),
                group("10.0.0.1"),
                List.of(),
                List.of(),
                false,
                Optional.empty());
    }

    private static Group group(String address) {
        return new Group(List.of(Target.of(Endpoint.of(address, 8080))));
    }

    @Test
    void adding_an_sni_route_resolves_its_targets_and_notifies_subscribers() throws InterruptedException {
        loadBalancer.proxies().add(proxy("api", 81));
        Target named =
                new Target(new Destination.Named("office.example", 443, Duration.ofSeconds(30)), 100, Optional.empty());
        try (var notices = loadBalancer.proxies().subscribe(1)) {
            loadBalancer.sniRoutes("web").add(new SniRoute("Faß.example", new Group(List.of(named)), false));
            assertThat(notices.next(Duration.ofSeconds(10))).contains(new Notice.WeightsNotice("web"));
        }

        assertThat(loadBalancer.allSniRoutes()).containsOnlyKeys("web");
        assertThat(loadBalancer
                        .sniRoutes("web")
                        .list()
                        .getFirst()
                        .targets()
                        .getFirst()
                        .endpoint())
                .contains(Endpoint.of("192.0.2.7", 443));

        loadBalancer.sniRoutes("web").remove("FAẞ.EXAMPLE.");
        assertThat(loadBalancer.allSniRoutes()).isEmpty();
    }

    @Test
    void a_change_that_exceeds_the_sni_route_limit_is_refused_entirely() {
        Group group = group("10.0.0.2");
        List<SniRoute> routes = IntStream.range(1, SniRoute.MAX_ROUTES)
                .mapToObj(i -> new SniRoute(i + ".example", group, false))
                .toList();
        loadBalancer.proxies().add(proxy("many", 81).withSniRoutes(routes));
        dataplane.takeWrites();

        assertThatThrownBy(() -> loadBalancer.proxies().add(proxy("more", 82).withSniRoutes(routes.subList(0, 2))))
                .hasMessage("16385 SNI routes are too many: the data path holds 16384");
        assertThat(dataplane.writes).isEmpty();

        loadBalancer.sniRoutes("web").add(routes.getFirst());
        assertThat(loadBalancer.allSniRoutes()).containsOnlyKeys("web", "many");
    }
}
