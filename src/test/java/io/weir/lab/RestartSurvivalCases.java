package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests downloads and new connections while the node is restarted, killed, replaced and reconfigured. */
abstract class RestartSurvivalCases {

    private static final int MEGABYTES = 1024;
    private static final long STEP_BYTES = 120L << 20;
    private static final int FILES_PORT = 81;
    private static final String FILE = "big";

    private final RestartableNode node;
    private final Site site;
    private final Weir weir;

    RestartSurvivalCases(RestartableNode node) {
        this.node = node;
        this.site = node.control().site();
        this.weir = node.control().weir();
    }

    @BeforeEach
    void setUp() {
        List.of(1, 2, 3).forEach(number -> Nginx.start(site.serverHost(number)));
        node.startOrReload(config(50, 30, 20));
    }

    @AfterEach
    void deleteFile() throws IOException {
        Files.deleteIfExists(site.lab().file(FILE));
    }

    @Test
    void large_downloads_survive_reconfiguration_and_restarts_of_the_node() throws Exception {
        Nginx.Asset asset = Nginx.createAsset(site.lab(), FILE, MEGABYTES);
        List<Download> downloads =
                List.of(startDownload(Site.VIP_V4, asset.name()), startDownload(Site.VIP_V6, asset.name()));
        advance(downloads, STEP_BYTES);
        List<String> servers = downloads.stream().map(Download::server).toList();
        List<String> completedSteps = new ArrayList<>();

        assertSurvives(
                downloads, "a reload with other weights", () -> weir.reconfigure(config(10, 10, 80)), completedSteps);
        assertSurvives(
                downloads,
                "a reload without all other targets",
                () -> weir.reconfigure(configWithOnly(servers)),
                completedSteps);
        assertSurvives(downloads, "SIGTERM", this::stopNode, completedSteps);
        assertSurvives(
                downloads,
                "a start without their own targets",
                () -> node.start(configWithout(servers)),
                completedSteps);
        assertSurvives(downloads, "kill -9", () -> node.process().kill(), completedSteps);
        assertSurvives(downloads, "a start after kill -9", () -> node.start(config(50, 30, 20)), completedSteps);

        for (Download download : downloads) {
            assertThat(download.isRunning()).isTrue();
            download.finish(asset);
        }
        Measurements.report(
                "%d MB each over IPv4 and IPv6, checksums correct, survived %s",
                MEGABYTES, String.join(", ", completedSteps));
    }

    private Download startDownload(String vip, String file) {
        String host = vip.contains(":") ? "[" + vip + "]" : vip;
        return Download.start(site.client(), "http://" + host + ":" + FILES_PORT + "/" + file);
    }

    private static void advance(List<Download> downloads, long bytes) {
        downloads.forEach(download -> download.allow(bytes));
        downloads.forEach(Download::awaitLimitReached);
    }

    /** Runs a step during the downloads. Then checks that the downloads continue and that new connections work. */
    private void assertSurvives(
            List<Download> downloads, String description, Runnable step, List<String> completedSteps) {
        downloads.forEach(download -> download.allow(STEP_BYTES));
        step.run();
        for (String vip : List.of(Site.VIP_V4, Site.VIP_V6)) {
            ParallelClients.countByServer(50, () -> EchoClient.tcp(site.client(), vip, Site.PORT));
            ParallelClients.countByServer(50, () -> EchoClient.udp(site.client(), vip, Site.PORT));
        }
        downloads.forEach(Download::awaitLimitReached);
        advance(downloads, 8L << 20);
        assertThat(downloads).allMatch(Download::isRunning);
        completedSteps.add(description);
    }

    private void stopNode() {
        assertThat(node.process().stop().status()).isIn(0, 143);
    }

    /** Returns a configuration with these weights. It has separate proxies for short connections and for downloads. */
    private String config(int... weights) {
        String proxies = proxy("web", Site.VIP_V4, Site.PORT, targets(site::serverV4, Site.SERVER_PORT, weights))
                + proxy("web6", Site.VIP_V6, Site.PORT, targets(site::serverV6, Site.SERVER_PORT, weights))
                + proxy("files", Site.VIP_V4, FILES_PORT, targets(site::serverV4, Nginx.PORT, weights))
                + proxy("files6", Site.VIP_V6, FILES_PORT, targets(site::serverV6, Nginx.PORT, weights));
        return """
                {:proxies [%s] :settings {:pin-path "%s" :admin-api {:enabled true} %s}}
                """.formatted(proxies, weir.pinPath(), node.settings());
    }

    private static String proxy(String name, String vip, int port, String targets) {
        return """
                {:name "%s" :listen {:interfaces ["front"] :address "%s" :port %d} :default-target [%s]}
                """.formatted(name, vip, port, targets);
    }

    /** Returns the servers with their weights, as EDN. Servers with the weight 0 are omitted. */
    private static String targets(IntFunction<Endpoint> server, int port, int... weights) {
        return IntStream.range(0, weights.length)
                .filter(i -> weights[i] > 0)
                .mapToObj(i -> "{:ip \"%s\" :port %d :weight %d}"
                        .formatted(server.apply(i + 1).address(), port, weights[i]))
                .collect(Collectors.joining(" "));
    }

    private String configWithOnly(List<String> servers) {
        return config(equalWeights(Set.copyOf(servers)));
    }

    private String configWithout(List<String> servers) {
        Set<String> others = new HashSet<>(Set.of("web1", "web2", "web3"));
        others.removeAll(servers);
        return config(equalWeights(others));
    }

    /** Returns weights that add up to 100. The named servers get equal shares, and the other servers get 0. */
    private static int[] equalWeights(Set<String> servers) {
        int[] weights = new int[3];
        int remainingWeight = 100;
        int remainingServers = servers.size();
        for (int number = 1; number <= weights.length; number++) {
            if (servers.contains(Site.serverName(number))) {
                weights[number - 1] = remainingWeight / remainingServers;
                remainingWeight -= remainingWeight / remainingServers--;
            }
        }
        return weights;
    }
}
