package io.weir.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.admin.routes.EventStreams;
import io.weir.admin.routes.RouteTable;
import io.weir.admin.server.AdminServer;
import io.weir.api.Connections;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.ConfigParts;
import io.weir.engine.RefusedException;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.DrainPeers;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.flow.persistence.MemoryPersistence;
import io.weir.model.AdminApi;
import io.weir.model.BgpStatus;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Feed;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Outage;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SniRoute;
import io.weir.model.SourceUse;
import io.weir.model.Target;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.StoredClients;
import io.weir.node.operations.TrackedConnections;
import io.weir.node.rebalance.Rebalancer;
import io.weir.policy.VipRole;
import io.weir.probe.NameStatus;
import io.weir.stats.FailureLog;
import io.weir.stats.FlowEvent;
import io.weir.stats.HelloOutcome;
import io.weir.stats.Latencies.TargetLatencies;
import io.weir.stats.Sourced;
import io.weir.stats.TargetLoads;
import io.weir.stats.diagnosis.Diagnosis;
import io.weir.testing.FakeCluster;
import io.weir.testing.FakeCounts;
import io.weir.testing.FakeFailures;
import io.weir.testing.FakeInspection;
import io.weir.testing.MemoryDataplane;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** The admin API on a free port, with a running engine and an in-memory data path. */
public final class AdminFixture implements AutoCloseable {

    public static final String WEB = """
            {:proxies [{:name "web"
                        :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                        :default-target [{:ip "10.0.0.1" :port 8080 :weight 70} {:ip "10.0.0.2" :port 8080 :weight 30}]
                        :source-routes [{:source "192.168.0.0/16" :target {:ip "10.0.0.3" :port 8080}}]}]}
            """;

    public static final AdminApi NO_AUTH = settings(Optional.empty());

    private static final ObjectMapper MAPPER = new ObjectMapper();

    public final MemoryDataplane dataplane = MemoryDataplane.attachedTo("eth0");
    public final FakeFlows flows = new FakeFlows();
    public final FakeCounts counts = new FakeCounts();
    public final FakeFailures failures = new FakeFailures();
    public final Map<Endpoint, TargetLatencies> latencies = new ConcurrentHashMap<>();
    public final Feed<FlowEvent> events = new Feed<>();
    public final Feed<Sourced<FlowEvent>> sourcedEvents = new Feed<>();
    /** Lets a test publish fake DNS lookup results. */
    public final Feed<NameStatus> lookups = new Feed<>();
    /** The number of active connections that the fake data path reports for each target. */
    public final AtomicLong activeConnections = new AtomicLong();

    /** Decides whether an address belongs to this host. Tests may replace it. */
    public Predicate<IpAddress> isLocalAddress = IpAddress::isLoopback;

    public final RefusedCalls refusedCalls = new RefusedCalls();

    public final FakeCluster cluster = new FakeCluster();

    public final CannedConfigurations configurations =
            new CannedConfigurations(() -> this.operations.status().desired().orElseThrow());

    public volatile Optional<String> firstChecks = Optional.empty();
    public final Engine engine = new Engine(
                    dataplane, (CountedFlows) index -> activeConnections.get(), TargetCounters.NONE, Outbox.NONE)
            .start();

    /** Maps a target to the peers that check its health. Targets that this node checks itself are absent. */
    public final Map<ProxyTarget, Set<NodeId>> checkingPeers = new ConcurrentHashMap<>();

    public final EngineOperations operations =
            new EngineOperations(engine, new CannedProbes(lookups, checkingPeers), () -> {});
    public final AdminServer admin;
    private final HttpClient client = HttpClient.newHttpClient();

    public AdminFixture() {
        this(NO_AUTH);
    }

    public AdminFixture(AdminApi settings) {
        this(settings, WEB);
    }

    /** @param config a configuration in EDN */
    public AdminFixture(AdminApi settings, String config) {
        engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2), "eth1", new Event.Link(3))));
        operations.apply(ConfigFile.parse(config, "web.edn"));
        admin = AdminServer.start(settings, node());
    }

    /**
     * Adds an SNI route to the proxy "web". Also fakes the proxy's counters: 41 ClientHellos matched a route, and 2 had
     * an unknown server name.
     */
    public void addSniRoute() {
        operations
                .sniRoutes("web")
                .add(new SniRoute(
                        "api.example.com", new Group(List.of(Target.of(Endpoint.parse("10.0.0.9:443")))), false));
        counts.hellos.put(
                operations.status().proxies().getFirst().number(),
                Map.of(HelloOutcome.ROUTED, 41L, HelloOutcome.UNKNOWN_NAME, 2L));
    }

    /**
     * Simulates peers that have not yet reported their connection counts. A target cannot finish draining without those
     * counts.
     */
    public void setPendingPeers(NodeId... peers) {
        engine.report(ClusterUpdate.ofDraining(new NodeId("lb-1"), DrainPeers.allAlive(Set.of(peers))));
    }

    private final Connections connections = new TrackedConnections(flows, FakeFlows.indexLookup());

    public volatile List<Outage.Ongoing> outages = List.of();

    public volatile BgpStatus bgp = BgpStatus.NONE;

    /** Simulates a state directory that cannot be written. */
    public volatile boolean isDiskReadOnly;

    private final ManagedNode.Standby standby = new ManagedNode.Standby() {
        private volatile boolean isOn;

        @Override
        public boolean isOn() {
            return isOn;
        }

        @Override
        public boolean endsWithReboot() {
            return isDiskReadOnly;
        }

        @Override
        public Optional<String> begin(boolean force) {
            if (!force) {
                throw new RefusedException(RefusedException.Reason.NOT_NOW, "no other node can take the VIPs");
            }
            isOn = true;
            return Optional.empty();
        }

        @Override
        public void end() {
            isOn = false;
        }
    };

    public final MemoryPersistence persistence = new MemoryPersistence(() -> 0);

    /** Maps a target's index to its connection limit. The fake data path never reaches these limits. */
    public final Map<Integer, Integer> connectionLimits = new ConcurrentHashMap<>();

    private final TargetLoads loads = new TargetLoads() {
        @Override
        public int open(int target) {
            return 0;
        }

        @Override
        public int limit(int target) {
            return connectionLimits.getOrDefault(target, 0);
        }
    };

    public volatile Map<String, VipRole> vipRoles = Map.of("clients", new VipRole.Master(0));

    public volatile long handovers;

    public final Rebalancer rebalancer = new Rebalancer(new Rebalancer.NodeParts(
            engine, flows, loads, counts, () -> new Rebalancer.NodeRole(vipRoles, false, 1), () -> handovers));

    public ManagedNode node() {
        return new ManagedNode(
                operations,
                operations::setWeight,
                connections,
                rebalancer,
                new StoredClients(persistence, engine::snapshot),
                loads,
                engine::downtime,
                new FakeStats(operations, counts, latencies, events, sourcedEvents),
                new Diagnosis(engine::snapshot, new FakeInspection(), new FailureLog(failures), counts),
                cluster,
                engine::subscribe,
                Optional.of(new FakeReload()),
                configurations,
                () -> vipRoles,
                _ -> List.of("backup"),
                () -> bgp,
                standby,
                () -> List.of("the firewall drops something: accept it"),
                () -> List.of(
                        new SourceUse("web", Optional.of(IpAddress.parse("10.0.0.81")), SourceUse.Origin.LISTED, 2)),
                () -> outages,
                () -> firstChecks,
                caller -> isLocalAddress.test(caller),
                refusedCalls,
                "1.2.3");
    }

    /**
     * A test double: {@code fromFile()} returns a canned result, while {@code fromJson()} applies the configuration.
     */
    private final class FakeReload implements ManagedNode.Reload {

        @Override
        public ManagedNode.ReloadView fromFile(boolean isDryRun) {
            return new ManagedNode.ReloadView(
                    true,
                    "1 change",
                    List.of(new Change("settings.on-stop", Optional.of(":keep"), Optional.empty(), true)));
        }

        @Override
        public ManagedNode.ReloadView fromJson(Object tree, boolean isDryRun) {
            try {
                Desired desired = ConfigParts.file(tree).runnable();
                if (!isDryRun) {
                    operations.replace(desired);
                }
                return new ManagedNode.ReloadView(true, "nothing has changed", List.of());
            } catch (ConfigException e) {
                throw ConfigCodec.toHttpError(e);
            }
        }
    }

    public int openConnections() {
        return flows.table.size();
    }

    public RouteTable routeTable() {
        return AdminServer.tableOf(node(), new EventStreams(node()));
    }

    public static AdminApi settings(Optional<String> apiKey) {
        return new AdminApi(
                true,
                IpAddress.parse("127.0.0.1"),
                0,
                apiKey,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty());
    }

    public HttpResponse<String> get(String path, String... headers) {
        return send("GET", path, Optional.empty(), headers);
    }

    public HttpResponse<String> delete(String path) {
        return send("DELETE", path, Optional.empty());
    }

    public HttpResponse<String> post(String path, String json, String... headers) {
        return send("POST", path, Optional.of(json), headers);
    }

    public HttpResponse<String> put(String path, String json) {
        return send("PUT", path, Optional.of(json));
    }

    public HttpResponse<String> send(String method, String path, Optional<String> json, String... headers) {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(admin.url() + path))
                .method(method, json.map(BodyPublishers::ofString).orElseGet(BodyPublishers::noBody));
        json.ifPresent(body -> request.header("Content-Type", "application/json"));
        for (int i = 0; i < headers.length; i += 2) {
            request.setHeader(headers[i], headers[i + 1]);
        }
        try {
            return client.send(request.build(), BodyHandlers.ofString());
        } catch (IOException e) {
            throw new AssertionError(method + " " + path + ": " + e, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    public static JsonNode json(HttpResponse<String> response) {
        try {
            return MAPPER.readTree(response.body());
        } catch (IOException e) {
            throw new AssertionError("invalid JSON: " + response.body(), e);
        }
    }

    @Override
    public void close() {
        client.close();
        admin.close();
        operations.close();
    }

    /** Gives the first proxy {@code count} SNI routes (n0.example, n1.example, ...) in one configuration change. */
    public void setSniRoutes(int count) {
        Desired running = operations.status().desired().orElseThrow();
        List<Proxy> proxies = new ArrayList<>(running.proxies());
        Proxy first = proxies.getFirst();
        proxies.set(
                0,
                first.withSniRoutes(IntStream.range(0, count)
                        .mapToObj(number -> new SniRoute("n" + number + ".example", first.defaultGroup(), false))
                        .toList()));
        engine.submit(new Event.Apply(new Desired(proxies, running.settings()))).join();
    }
}
