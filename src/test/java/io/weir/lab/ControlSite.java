package io.weir.lab;

import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * A test network ({@link Site}) with separate client and server subnets, and a running node. The node has the admin API
 * enabled. Its only proxy is named {@code web} and gives all servers the same weight.
 */
final class ControlSite implements AutoCloseable {

    private static final int TIMEOUT_MS = 300;

    /** Used instead of a server name if no server answered the connection. */
    static final String NO_RESPONSE = "nobody";

    private final Site site;
    private final Weir weir;

    /** This offset is added to the default listener port and server port of {@link Site}. */
    private final int portOffset;

    private final List<Backend> servers = new ArrayList<>();
    private int serviceCount;
    private Program node;

    private ControlSite(Site site, Weir weir, int portOffset) {
        this.portOffset = portOffset;
        this.site = site;
        this.weir = weir;
    }

    /**
     * Starts a site and its node.
     *
     * @param proxyOptions additional keys of the proxy, as EDN
     * @param settings additional settings, as EDN
     */
    static ControlSite start(int servers, String proxyOptions, String settings) {
        ControlSite control = withoutNode(servers);
        int[] weights = IntStream.generate(() -> 100 / servers).limit(servers).toArray();
        try {
            control.startNode(control.config(control.targets(weights), proxyOptions, settings));
            return control;
        } catch (AssertionError | RuntimeException failed) {
            control.close();
            throw failed;
        }
    }

    /** Starts the node, and waits until it forwards packets. */
    void startNode(String config) {
        node = weir.launch(config);
        node.awaitLine(line -> line.contains(" ready: "));
    }

    /** Returns the Weir process that {@link #startNode} started most recently. */
    Program node() {
        return node;
    }

    /** Prepares the site without starting the node. */
    static ControlSite withoutNode(int servers) {
        Site site = Site.twoArm(servers, Frames.OFFLOADED);
        return new ControlSite(site, new Weir(site.balancer(), "weir"), 0);
    }

    /**
     * Reloads the running node with a new service on unused ports, which saves starting a node for each test. Closing
     * the returned object shuts down the whole site.
     */
    ControlSite withNewService(int servers, String proxyOptions, String settings) {
        ControlSite next = new ControlSite(site, weir, 100 * ++serviceCount);
        IntStream.rangeClosed(1, servers).forEach(number -> next.servers.add(next.startServer(number)));
        int[] weights = IntStream.generate(() -> 100 / servers).limit(servers).toArray();
        weir.writeConfig(next.config(next.targets(weights), proxyOptions, settings));
        api().post("reload", "");
        return next;
    }

    /** Returns the backend server with this number, counting from 1. */
    Backend server(int number) {
        return portOffset == 0 ? site.server(number) : servers.get(number - 1);
    }

    Backend startServer(int number) {
        return Backend.start(
                site.serverHost(number), Site.serverName(number), target(number).port());
    }

    Endpoint target(int number) {
        return new Endpoint(site.serverV4(number).address(), Optional.empty(), Site.SERVER_PORT + portOffset);
    }

    /** The servers with their weights, as EDN. */
    String targets(int... weights) {
        return IntStream.rangeClosed(1, weights.length)
                .mapToObj(number -> "{:ip \"" + site.serverV4(number).address() + "\" :port "
                        + target(number).port() + " :weight " + weights[number - 1] + "}")
                .collect(Collectors.joining(" "));
    }

    String config(String targets, String proxyOptions, String settings) {
        return """
                {:proxies [{:name "web" :listen {:interfaces ["front"] :address "%s" :port %d}
                            :default-target [%s] %s}]
                 :settings {:pin-path "%s" :admin-api {:enabled true} :closing-timeout-sec 1 %s}}
                """.formatted(Site.VIP_V4, Site.PORT + portOffset, targets, proxyOptions, weir.pinPath(), settings);
    }

    /** Formats a configuration with the admin API enabled. */
    String config(Desired desired) {
        return weir.configText(desired).replace(":admin-api {:enabled false", ":admin-api {:enabled true");
    }

    Site site() {
        return site;
    }

    Weir weir() {
        return weir;
    }

    LabAdminClient api() {
        return new LabAdminClient(site.balancer());
    }

    EchoClient open() throws IOException {
        return EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT + portOffset);
    }

    EchoClient openUdp() throws IOException {
        return EchoClient.udp(site.client(), Site.VIP_V4, Site.PORT + portOffset);
    }

    /** Opens a connection and returns the name of the server that answered. */
    String request() {
        return requestOnPort(Site.PORT + portOffset);
    }

    String requestOnPort(int port) {
        try (EchoClient connection =
                EchoClient.tcp(site.client(), new InetSocketAddress(0).getAddress(), Site.VIP_V4, port, TIMEOUT_MS)) {
            return connection.request();
        } catch (IOException e) {
            return NO_RESPONSE;
        }
    }

    /** Opens this many connections, and returns the number answered by each server, keyed by server name. */
    TreeMap<String, Integer> request(int connections) {
        TreeMap<String, Integer> counts = new TreeMap<>();
        ParallelClients.repeat(connections, this::request).forEach(name -> counts.merge(name, 1, Integer::sum));
        return counts;
    }

    /** Opens connections until the node reports these target weights. Returns how many connections got no answer. */
    int requestUntilWeightsAre(Integer... weights) {
        int[] unanswered = {0};
        Await.until("the weights are " + List.of(weights), () -> {
            unanswered[0] += request(8).getOrDefault(NO_RESPONSE, 0);
            return api().weights().equals(List.of(weights));
        });
        return unanswered[0];
    }

    @Override
    public void close() {
        site.close();
    }
}
