package io.weir.lab;

import io.weir.dataplane.ConfirmedFlows;
import io.weir.dataplane.PinnedDataplane;
import io.weir.lab.Site.Frames;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.util.Locale;
import java.util.Optional;

/**
 * A test network with SNI routing on port 443. The routes are:
 * <ul>
 * <li>*.example.com: the {@link TlsServers}
 * <li>*.test: a {@link NamedEchoServer}
 * <li>closed.test: a closed port
 * </ul>
 */
final class SniSite implements AutoCloseable {

    static final int PORT = 443;
    static final int DEFAULT_PORT = 7000;
    static final int EXACT_PORT = 7001;
    private static final int WILDCARD_PORT = 7002;
    private static final int LOCAL_PORT = 7003;
    private static final int CLOSED_PORT = 7004;

    final Site site;
    final Host client;
    final Host server;
    final Weir weir;
    private XdpMode mode;

    SniSite(XdpMode mode) {
        this.mode = mode;
        site = Site.twoArm(1, mode == XdpMode.TC ? Frames.OFFLOADED : Frames.NO_OFFLOADS);
        client = site.client();
        server = site.serverHost(1);
        weir = new Weir(site.balancer(), "weir");
        NamedEchoServer.start(server, "default", DEFAULT_PORT);
        NamedEchoServer.start(server, "exact", EXACT_PORT);
        NamedEchoServer.start(server, "any", WILDCARD_PORT);
        NamedEchoServer.start(site.balancer(), "local", LOCAL_PORT);
    }

    /** Starts the node with these additional settings. */
    Program startNode(String settings) {
        Program node = weir.launch(configuration(settings));
        node.awaitLine(line -> line.contains(" ready: "));
        return node;
    }

    /**
     * Starts or reconfigures the node with the given XDP mode. Offloads on the test links are enabled only in TC mode.
     */
    void switchMode(XdpMode newMode) {
        mode = newMode;
        site.links().forEach(Link::withoutOffloads);
        weir.runOrReconfigure(configuration(""));
        if (mode == XdpMode.TC) {
            site.links().forEach(Link::withOffloads);
        }
    }

    private String configuration(String settings) {
        return "{:proxies [%s %s] :settings {:pin-path \"%s\" :xdp-mode :%s %s}}"
                .formatted(
                        proxy("https", Site.VIP_V4, "10.80.1.2", "127.0.0.1"),
                        proxy("https6", Site.VIP_V6, "fd80:1::2", "fd80:1::1"),
                        weir.pinPath(),
                        mode.name().toLowerCase(Locale.ROOT),
                        settings);
    }

    private String proxy(String name, String vip, String server, String local) {
        StringBuilder routes = new StringBuilder(route("exact.a.test", server, EXACT_PORT)
                + route("*.a.test", server, WILDCARD_PORT)
                + route("local.test", local, LOCAL_PORT)
                + route("closed.test", server, CLOSED_PORT));
        for (int number = 0; number < TlsServers.COUNT; number++) {
            routes.append(route("t" + number + ".example.com", server, TlsServers.FIRST_PORT + number));
        }
        return """
                {:name "%s" :listen {:interfaces ["front" %s] :address "%s" :port %d}
                 :default-target {:ip "%s" :port %d} :sni-routes [%s]}
                """.formatted(name, mode == XdpMode.NATIVE ? "" : "\"lo\"", vip, PORT, server, DEFAULT_PORT, routes);
    }

    private static String route(String name, String address, int port) {
        return "{:sni-hostname \"%s\" :target {:ip \"%s\" :port %d}}\n".formatted(name, address, port);
    }

    EchoConnection open(String vip) throws IOException {
        return EchoConnection.open(client, vip, PORT);
    }

    String respondingServer(String vip, byte[] firstBytes) throws IOException {
        return EchoConnection.respondingServer(client, vip, PORT, firstBytes);
    }

    /** Returns the SNI route that the flow table has recorded for an open connection. */
    Optional<String> routeOf(EchoConnection connection) {
        Flow.Peer clientEnd = new Flow.Peer(
                IpAddress.parse(connection.socket().getLocalAddress().getHostAddress()),
                connection.socket().getLocalPort());
        try (PinnedDataplane pinned = PinnedDataplane.open(weir.pinPath()).orElseThrow()) {
            return ConfirmedFlows.of(pinned).stream()
                    .filter(flow -> flow.client().equals(clientEnd))
                    .findFirst()
                    .orElseThrow()
                    .sniRoute();
        }
    }

    /** Returns the value of a host's TCP counter. {@code name} is the counter's name in nstat. */
    static long counter(Host host, String name) {
        return host.counter(name);
    }

    @Override
    public void close() {
        site.close();
    }
}
