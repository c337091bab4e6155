package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.Counter;
import io.weir.LoadBalancer;
import io.weir.admin.metrics.Exposition;
import io.weir.api.DrainReport;
import io.weir.dataplane.PinnedDataplane;
import io.weir.engine.DrainStatus;
import io.weir.examples.AddressesExample;
import io.weir.examples.CircuitsExample;
import io.weir.examples.ClusterExample;
import io.weir.examples.DnsExample;
import io.weir.examples.DrainExample;
import io.weir.examples.HealthExample;
import io.weir.examples.MetricsExample;
import io.weir.examples.ProxiesExample;
import io.weir.examples.SniExample;
import io.weir.examples.StartExample;
import io.weir.examples.StatisticsExample;
import io.weir.lab.Site.Frames;
import io.weir.linux.NetworkNamespace;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.SourceRoute;
import io.weir.model.Target;
import io.weir.stats.FlowEvent;
import io.weir.stats.HelloOutcome;
import io.weir.testing.BuiltProgram;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Runs the examples of the Java API with a load balancer and two servers. */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ExamplesTest {

    private static Site site;
    private static LoadBalancer lb;

    @BeforeAll
    static void start() throws Exception {
        site = Site.twoArm(2, Frames.OFFLOADED);
        String edn = """
                {:proxies [{:name "web" :listen {:interfaces ["front"] :address "%s" :port %d}
                            :default-target [{:ip "%s" :port 8080 :weight 50} {:ip "%s" :port 8080 :weight 50}]}
                           {:name "heard" :listen {:interfaces ["front"] :address "%1$s" :port 82}
                            :default-target {:ip "%4$s" :port 8080}}
                           {:name "named" :listen {:interfaces ["front"] :address "%1$s" :port 81}
                            :default-target {:host "localhost" :port 8080}}]
                 :settings {:pin-path "%s" :closing-timeout-sec 1 :recovery-step-sec 1
                            :cluster {:enabled true :node-id "lb-1" :bind-address "127.0.0.1"}}}
                """.formatted(
                        Site.VIP_V4,
                        Site.PORT,
                        firstTarget().address(),
                        site.serverV4(2).address(),
                        site.lab().pins("examples"));
        Path namespace = Path.of("/run/netns", site.balancer().namespace());
        lb = NetworkNamespace.run(namespace, () -> StartExample.start(edn));
    }

    @AfterAll
    static void stop() {
        try (Site _ = site) {
            if (lb != null) {
                lb.close();
            }
        }
    }

    private static Endpoint firstTarget() {
        return site.serverV4(1);
    }

    /**
     * Opens a connection through a dedicated proxy, so that the connection does not affect the counters that other
     * tests check.
     */
    private static EchoClient open() {
        try {
            EchoClient connection = EchoClient.tcp(site.client(), Site.VIP_V4, 82);
            connection.request();
            return connection;
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Sends only a ClientHello, because the servers do not implement TLS. */
    private static void sendHello(String name) throws Exception {
        SSLEngine client = SSLContext.getDefault().createSSLEngine(name, 443);
        client.setUseClientMode(true);
        ByteBuffer hello = ByteBuffer.allocate(client.getSession().getPacketBufferSize());
        client.wrap(ByteBuffer.allocate(0), hello);
        site.client().in(() -> {
            try (Socket socket = new Socket()) {
                socket.connect(new InetSocketAddress(Site.VIP_V4, 443), 10_000);
                socket.getOutputStream().write(hello.array(), 0, hello.position());
                return null;
            }
        });
    }

    /** The names of the servers that answer new connections. */
    private static List<String> respondingServers(int connections) {
        List<String> names = new ArrayList<>();
        for (int i = 0; i < connections; i++) {
            try (EchoClient connection = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
                names.add(connection.request());
            } catch (IOException failed) {
                throw new UncheckedIOException(failed);
            }
        }
        return names;
    }

    @Test
    @Order(12)
    void a_started_load_balancer_reports_its_status() {
        StartExample.print(lb);
        assertThat(lb.status().synchronised()).isTrue();
        Await.until("both servers have answered", () -> respondingServers(20).containsAll(List.of("web1", "web2")));
    }

    /** Runs {@link ProxiesExample}, which changes proxies, routes, weights and interfaces. */
    @Test
    @Order(1)
    void the_configuration_can_be_changed_at_run_time() throws Exception {
        try (EchoClient established = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
            String server = established.request();
            ProxiesExample.change(lb, "front", IpAddress.parse("192.0.2.81"), firstTarget(), site.serverV4(2));
            assertThat(established.request()).isEqualTo(server);
        }
        assertThat(lb.proxies().find("api")).isEmpty();
        assertThat(respondingServers(1)).hasSize(1);
    }

    /** Also checks that a proxy's ClientHello counts disappear when the proxy is removed. */
    @Test
    @Order(3)
    void metrics_and_status_show_the_number_of_client_hellos() throws Exception {
        Listen listen =
                new Listen(List.of("front"), 443, Optional.of(IpAddress.parse(Site.VIP_V4)), Set.of(Protocol.TCP));
        Group group = new Group(List.of(Target.of(firstTarget())));
        lb.proxies().add(new Proxy("https", listen, group, List.of(), List.of(), false, Optional.empty()));
        try {
            SniExample.route(lb, "https", firstTarget(), site.serverV4(2));
            for (String name : List.of("a.example.com", "API.example.com", "example.com")) {
                sendHello(name);
            }
            Await.until(
                    "all hellos are counted",
                    () -> Exposition.parse(lb.metrics()).sum("lb_tls_hellos_total") == 3);

            assertThat(lb.stats().hellos().get("https"))
                    .containsEntry(HelloOutcome.ROUTED, 2L)
                    .containsEntry(HelloOutcome.UNKNOWN_NAME, 1L);
            assertThat(String.join("\n", new Weir(site.balancer(), "examples").commandOutput("status")))
                    .containsPattern(":443 +\\*\\.example\\.com +\\S+ 70\\.0%,\\s+\\S+ 30\\.0%")
                    .containsPattern(":443 +routed +2\n.*:443 +unknown_name +1");
        } finally {
            lb.proxies().remove("https");
        }
        try (PinnedDataplane pinned =
                PinnedDataplane.open(site.lab().pins("examples")).orElseThrow()) {
            assertThat(pinned.counters().hellos()).isEmpty();
        }
    }

    @Test
    @Order(6)
    void an_established_connection_keeps_its_server_when_source_routes_change() throws Exception {
        SourceRoute.Source clients = new SourceRoute.Source.Prefix(Cidr.parse("192.0.2.0/24"));
        try (EchoClient established = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
            String originalServer = established.request();
            Endpoint otherTarget = originalServer.equals("web1") ? site.serverV4(2) : firstTarget();
            lb.routes("web").add(new SourceRoute(clients, new Group(List.of(Target.of(otherTarget))), false));
            assertThat(respondingServers(20)).doesNotContain(originalServer);
            assertThat(established.request()).isEqualTo(originalServer);
            lb.routes("web").remove(clients);
            Await.until(
                    "the original server answers again",
                    () -> respondingServers(20).contains(originalServer));
            assertThat(established.request()).isEqualTo(originalServer);
        }
    }

    @Test
    @Order(5)
    void connections_can_be_observed_listed_and_ended() throws Exception {
        List<EchoClient> opened = new ArrayList<>();
        FlowEvent event = StatisticsExample.hear(lb, () -> opened.add(open())).orElseThrow();
        assertThat(event).isInstanceOf(FlowEvent.Opened.class);
        assertThat(event.connection().proxy()).contains("heard");
        StatisticsExample.print(lb);
        assertThat(StatisticsExample.end(lb, event.connection().target().orElseThrow()))
                .isPositive();
        opened.forEach(EchoClient::close);
    }

    @Test
    @Order(2)
    void weir_metrics_can_be_added_to_the_registry_of_the_host_application() throws IOException {
        CollectorRegistry registry = new CollectorRegistry();
        Counter.build("orders_total", "Of the program.").register(registry).inc(5);
        String text = MetricsExample.scrape(lb, registry);
        assertThat(text.lines()).contains("orders_total 5.0", "lb_up 1.0");
        assertThat(Collections.list(registry.metricFamilySamples())).hasSize(1);
    }

    /**
     * Runs the example in a separate JVM, because its health checks use virtual threads, which cannot enter the test's
     * network namespace.
     */
    @Test
    @Order(4)
    void the_health_example_reports_that_a_stopped_server_is_unhealthy() {
        Host host = site.serverHost(1);
        Endpoint target = Endpoint.of("127.0.0.1", 8081);
        Path file = site.lab().write("health.edn", """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 8082}
                            :default-target {:ip "127.0.0.1" :port 8081}}]
                 :settings {:pin-path "%s" :on-stop :detach :health-check-enabled true
                            :health-check-defaults {:type :tcp :interval-ms 1000 :timeout-ms 500}}}
                """.formatted(site.lab().pins("health")));
        Backend server = Backend.start(host, "local", 8081);
        List<String> command =
                BuiltProgram.commandForClass(HealthExample.class, file.toString(), "web", target.toString());
        try (Program example = host.start(command.toArray(String[]::new))) {
            example.awaitLine(line -> line.startsWith("Passed"));
            example.awaitLine(line -> line.equals("listening"));
            server.close();
            example.awaitLine(line -> line.startsWith("HealthNotice") && line.contains("UNHEALTHY"));
            assertThat(example.awaitSuccess())
                    .contains("web 127.0.0.1:8081 is UNHEALTHY: connection refused", "all healthy: false");
        }
    }

    @Test
    @Order(8)
    void a_target_is_drained_before_it_is_replaced() {
        List<DrainReport> drains = DrainExample.replace(
                lb,
                "web",
                firstTarget(),
                () -> assertThat(respondingServers(10)).containsOnly("web2"));
        assertThat(drains).extracting(DrainReport::state).containsExactly(DrainStatus.State.COMPLETED);
        assertThat(lb.drains().isDraining(firstTarget())).isFalse();
    }

    @Test
    @Order(9)
    void a_circuit_breaker_can_be_opened_manually() {
        assertThat(CircuitsExample.cut(
                        lb,
                        firstTarget(),
                        () -> assertThat(respondingServers(10)).containsOnly("web2")))
                .hasSize(1);
        lb.circuits().reset(Optional.empty(), firstTarget());
    }

    @Test
    @Order(11)
    void a_host_name_can_be_resolved_on_demand() {
        DnsExample.print(lb);
        assertThat(DnsExample.refresh(lb, "localhost").addresses()).contains(IpAddress.parse("127.0.0.1"));
    }

    @Test
    @Order(10)
    void a_node_that_broadcasts_a_health_status_also_applies_that_status_locally() {
        ClusterExample.print(lb);
        assertThat(lb.cluster().present()).containsExactly(new NodeId("lb-1"));
        assertThat(ClusterExample.synchronise(lb).isComplete()).isTrue();
        ClusterExample.declare(lb, "web", firstTarget(), false);
        Await.until("the target is down", () -> !lb.health().isHealthy("web", firstTarget()));
        ClusterExample.declare(lb, "web", firstTarget(), true);
        Await.until("the target is up", () -> lb.health().isHealthy("web", firstTarget()));
    }

    @Test
    @Order(7)
    void addresses_and_prefixes_can_be_parsed_and_matched() {
        assertThat(AddressesExample.describe("10.1.2.3", "10.0.0.0/8", 80))
                .isEqualTo("10.1.2.3:80 is IPv4 and in 10.0.0.0/8");
        assertThat(AddressesExample.describe("2001:db8::1", "2001:db9::/32", 443))
                .isEqualTo("[2001:db8::1]:443 is IPv6 and not in 2001:db9::/32");
    }
}
