package io.weir;

import io.weir.admin.metrics.CheckLatencies;
import io.weir.admin.metrics.Metrics;
import io.weir.admin.metrics.Metrics.Format;
import io.weir.admin.metrics.MetricsServer;
import io.weir.admin.metrics.NodeMetrics;
import io.weir.admin.metrics.ReloadCounts;
import io.weir.api.Cluster;
import io.weir.api.Operations;
import io.weir.config.ConfigFile;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Change;
import io.weir.model.ControlPlane;
import io.weir.model.Desired;
import io.weir.model.ProxyTarget;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.IdleProbes;
import io.weir.node.peers.ClusterService.ClusterReload;
import io.weir.node.reload.ConfigSource;
import io.weir.node.reload.ManagementServers;
import io.weir.node.reload.Reload;
import io.weir.node.reload.ReloadRecord;
import io.weir.stats.Latencies;
import io.weir.testing.FakeCounts;
import io.weir.testing.MemoryDataplane;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A node that reloads its configuration file, with a real engine and a data path in memory. */
abstract class ReloadFixture {

    static final String WEB = """
            {:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
             :default-target [{:ip "10.0.0.1" :port 8080 :weight 50} {:ip "10.0.0.2" :port 8080 :weight 50}]}
            """;

    @TempDir
    Path directory;

    final MemoryDataplane dataplane = new MemoryDataplane();
    private final Engine engine =
            new Engine(dataplane, (CountedFlows) index -> 0, TargetCounters.NONE, Outbox.NONE).start();
    final Operations operations = new EngineOperations(engine, new NoProbes(), () -> {});
    private final ReloadCounts counts = new ReloadCounts(0);
    final Metrics metrics = new Metrics(
            engine::snapshot,
            new FakeCounts(),
            new CheckLatencies(),
            new Latencies(),
            Cluster.NONE::status,
            new NodeMetrics("1", _ -> Optional.empty(), counts, Map::of, Map::of, List::of));
    final List<ControlPlane.Metrics> startedMetricsSettings = new ArrayList<>();
    private final ManagementServers servers = new ManagementServers(
            _ -> {
                throw new AssertionError("the admin API must not be started");
            },
            this::startMetricsServer);
    Reload reload;
    Path file;

    private MetricsServer startMetricsServer(ControlPlane.Metrics settings) {
        startedMetricsSettings.add(settings);
        return MetricsServer.start(settings, metrics);
    }

    private record NoProbes() implements IdleProbes {
        @Override
        public List<io.weir.model.IpAddress> resolve(String host) {
            return List.of();
        }

        @Override
        public Optional<java.util.concurrent.CompletionStage<io.weir.probe.CheckResult>> checkNow(ProxyTarget target) {
            return Optional.empty();
        }

        @Override
        public java.util.Collection<io.weir.probe.NameStatus> names() {
            return List.of();
        }

        @Override
        public Optional<java.util.concurrent.CompletionStage<io.weir.probe.NameStatus>> resolveNow(String host) {
            return Optional.empty();
        }
    }

    Supplier<ClusterReload> clusterReload = () -> ClusterReload.NONE;
    Runnable onReloadEnd = () -> {};

    @BeforeEach
    void startNode() {
        file = directory.resolve("weir.edn");
        reload = new Reload(
                operations,
                hosts -> hosts.stream().filter(host -> host.startsWith("no")).collect(Collectors.toSet()),
                _ -> clusterReload.get(),
                servers,
                counts,
                new ReloadRecord(directory.resolve("record")),
                () -> onReloadEnd.run());
        engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
        engine.report(new Event.PathsChanged(Map.of()));
        Desired desired = ConfigFile.load(writeConfig(WEB, ""));
        operations.apply(desired);
        servers.start(desired.settings().control());
        dataplane.writes.clear();
    }

    @AfterEach
    void close() {
        servers.close();
        operations.close();
    }

    Path writeConfig(String proxies, String settings) {
        try {
            return Files.writeString(file, "{:proxies [" + proxies + "]\n :settings {" + settings + "}}\n");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    List<Change> reload() {
        return reload.run("test", new ConfigSource(file, false, UnaryOperator.identity())::read);
    }

    List<String> reloadChangeLines() {
        return reload().stream().map(Change::line).toList();
    }

    String reloadCount(ReloadCounts.Result result) {
        return metrics.text(Format.PROMETHEUS)
                .lines()
                .filter(line -> line.startsWith("lb_config_reloads_total{result=\"" + result.label()))
                .map(line -> line.substring(line.lastIndexOf(' ') + 1))
                .collect(Collectors.joining());
    }

    Snapshot snapshot() {
        return operations.status();
    }

    static int freePort() throws IOException {
        try (var socket = new java.net.ServerSocket(0)) {
            return socket.getLocalPort();
        }
    }
}
