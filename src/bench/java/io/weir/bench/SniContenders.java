package io.weir.bench;

import io.weir.bench.Site.Lane;
import io.weir.lab.Await;
import io.weir.testing.BackgroundProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Sets up the load balancers for the SNI benchmark, with and without SNI routing.
 *
 * <p>To prove that a load balancer really reads the server name, only one of its ten SNI routes leads to the server.
 * The other nine, and the default target, lead to a closed port.
 */
final class SniContenders {

    static final String DIRECT = "direct";
    static final String HAPROXY = "HAProxy";

    private static final int SNI_PORT = 443;
    private static final int PLAIN_PORT = 444;
    private static final int CLOSED_PORT = 9;

    private final Site site;
    private final Path directory;
    private final Consumer<AutoCloseable> onStart;
    private final List<Contender> contenders = new ArrayList<>();

    /** A load balancer under test, with the address and port that the client connects to. */
    record Contender(String name, Lane lane, String address, int port) {}

    /** The kernel hook to which Weir's programs are attached. */
    enum Hook {
        XDP(":xdp-mode :native :reply-interfaces [\"server0\"]"),
        TC(":xdp-mode :tc");

        private final String settings;

        Hook(String settings) {
            this.settings = settings;
        }

        String plainColumn() {
            return "weir " + this + " plain";
        }

        String sniColumn() {
            return "weir " + this + " SNI";
        }
    }

    /** @param onStart receives each started process, so that the caller can close it */
    SniContenders(Site site, Path directory, Consumer<AutoCloseable> onStart) throws IOException {
        this.site = site;
        this.directory = directory;
        this.onStart = onStart;
        Lane direct = site.addLane(DIRECT);
        contenders.add(new Contender(DIRECT, direct, direct.backend(), TlsEndpoints.PLAIN_PORT));
        startWeir(Hook.XDP, site.addLane("xdp"));
        startWeir(Hook.TC, site.addLane("tc"));
        startHaproxy(site.addLane("haproxy"));
        startNginx(site.addLane("nginx"));
    }

    List<Contender> all() {
        return List.copyOf(contenders);
    }

    private static String otherRoutes(UnaryOperator<String> route) {
        return IntStream.range(1, 10)
                .mapToObj(number -> route.apply("tenant-" + number + ".example.com"))
                .collect(Collectors.joining("\n"));
    }

    private void startWeir(Hook hook, Lane lane) {
        String proxy = "{:name \"%s\" :listen {:interfaces [\"client0\"] :address \"" + lane.vip()
                + "\" :port %s :protocols [:tcp]}" + " :default-target {:ip \"" + lane.backend() + "\" :port %s} %s}";
        String route = "{:sni-hostname \"%s\" :target {:ip \"" + lane.backend() + "\" :port %s}}";
        String routes = route.formatted(TlsEndpoints.SERVER_NAME, TlsEndpoints.SNI_PORT)
                + otherRoutes(name -> route.formatted(name, CLOSED_PORT));
        String proxies = proxy.formatted("plain", PLAIN_PORT, TlsEndpoints.PLAIN_PORT, "")
                + proxy.formatted("named", SNI_PORT, CLOSED_PORT, ":sni-routes [" + routes + "]");
        onStart.accept(new WeirProcess(site.path(lane.role()), lane.role(), "[" + proxies + "]", hook.settings));
        contenders.add(new Contender(hook.plainColumn(), lane, lane.vip(), PLAIN_PORT));
        contenders.add(new Contender(hook.sniColumn(), lane, lane.vip(), SNI_PORT));
    }

    private void startHaproxy(Lane lane) throws IOException {
        String route = "    use_backend %s if { req.ssl_sni -i %s }\n";
        String routes = route.formatted("named", TlsEndpoints.SERVER_NAME)
                + otherRoutes(name -> route.formatted("closed", name));
        Path configuration = Files.writeString(directory.resolve("haproxy.cfg"), """
                global
                    nbthread 1
                    maxconn 4000
                defaults
                    mode tcp
                    option splice-auto
                    timeout connect 5s
                    timeout client 60s
                    timeout server 60s
                frontend tls
                    bind %1$s:%2$s
                    tcp-request inspect-delay 5s
                    tcp-request content accept if { req.ssl_hello_type 1 }
                %3$s
                    default_backend closed
                backend named
                    server one %4$s:%5$s
                backend closed
                    server one %4$s:%6$s
                """.formatted(
                        lane.gateway(), SNI_PORT, routes, lane.backend(), TlsEndpoints.SNI_PORT, CLOSED_PORT));
        startProxy(HAPROXY, lane, List.of("haproxy", "-db", "-f", configuration.toString()));
    }

    private void startNginx(Lane lane) throws IOException {
        String routes = TlsEndpoints.SERVER_NAME + " named;\n" + otherRoutes(name -> name + " closed;");
        Path configuration = Files.writeString(directory.resolve("nginx.conf"), """
                load_module /usr/lib/nginx/modules/ngx_stream_module.so;
                daemon off;
                master_process off;
                pid nginx.pid;
                error_log stderr crit;
                events { worker_connections 4096; }
                stream {
                    map $ssl_preread_server_name $group { %3$s default closed; }
                    upstream named { server %4$s:%5$s; }
                    upstream closed { server %4$s:%6$s; }
                    server { listen %1$s:%2$s backlog=4096; ssl_preread on; proxy_pass $group; }
                }
                """.formatted(
                        lane.gateway(), SNI_PORT, routes, lane.backend(), TlsEndpoints.SNI_PORT, CLOSED_PORT));
        startProxy("nginx", lane, List.of("nginx", "-c", configuration.toString(), "-p", directory.toString()));
    }

    private void startProxy(String name, Lane lane, List<String> command) {
        site.shell(lane.role(), "echo '1024 65000' >/proc/sys/net/ipv4/ip_local_port_range");
        BackgroundProcess process = BackgroundProcess.start(site.path(lane.role()), command);
        onStart.accept(process);
        Await.until(
                name + " listens",
                () -> !process.isAlive() || !site.shell(lane.role(), "ss -Hltn").isBlank());
        if (!process.isAlive()) {
            throw new IllegalStateException(name + " did not start: " + process.output());
        }
        contenders.add(new Contender(name, lane, lane.gateway(), SNI_PORT));
    }
}
