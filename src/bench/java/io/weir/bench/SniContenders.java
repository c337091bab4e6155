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
 * <p>Each SNI configuration has ten routes, of which nine lead to a closed port. The default target is a closed port
 * too. So a connection succeeds only if the load balancer has read the server name.
 */
final class SniContenders {

    static final String DIRECT = "direct";
    static final String HAPROXY = "HAProxy";

    private static final int BY_NAME = 443;
    private static final int PLAIN = 444;
    private static final int CLOSED = 9;

    private final Site site;
    private final Path files;
    private final Consumer<AutoCloseable> started;
    private final List<Contender> all = new ArrayList<>();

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

        String plain() {
            return "weir " + this + " plain";
        }

        String byName() {
            return "weir " + this + " SNI";
        }
    }

    /** @param started receives each started process, so that the caller can close it */
    SniContenders(Site site, Path files, Consumer<AutoCloseable> started) throws IOException {
        this.site = site;
        this.files = files;
        this.started = started;
        Lane direct = site.lane(DIRECT);
        all.add(new Contender(DIRECT, direct, direct.backend(), TlsEnds.PLAIN_PORT));
        weir(Hook.XDP, site.lane("xdp"));
        weir(Hook.TC, site.lane("tc"));
        haproxy(site.lane("haproxy"));
        nginx(site.lane("nginx"));
    }

    List<Contender> all() {
        return List.copyOf(all);
    }

    private static String otherNames(UnaryOperator<String> route) {
        return IntStream.range(1, 10)
                .mapToObj(number -> route.apply("tenant-" + number + ".example.com"))
                .collect(Collectors.joining("\n"));
    }

    private void weir(Hook hook, Lane lane) {
        String proxy = "{:name \"%s\" :listen {:interfaces [\"client0\"] :address \"" + lane.vip()
                + "\" :port %s :protocols [:tcp]}" + " :default-target {:ip \"" + lane.backend() + "\" :port %s} %s}";
        String route = "{:sni-hostname \"%s\" :target {:ip \"" + lane.backend() + "\" :port %s}}";
        String routes =
                route.formatted(TlsEnds.NAME, TlsEnds.NAMED_PORT) + otherNames(name -> route.formatted(name, CLOSED));
        String proxies = proxy.formatted("plain", PLAIN, TlsEnds.PLAIN_PORT, "")
                + proxy.formatted("named", BY_NAME, CLOSED, ":sni-routes [" + routes + "]");
        started.accept(new WeirProcess(site.path(lane.role()), lane.role(), "[" + proxies + "]", hook.settings));
        all.add(new Contender(hook.plain(), lane, lane.vip(), PLAIN));
        all.add(new Contender(hook.byName(), lane, lane.vip(), BY_NAME));
    }

    private void haproxy(Lane lane) throws IOException {
        String route = "    use_backend %s if { req.ssl_sni -i %s }\n";
        String routes = route.formatted("named", TlsEnds.NAME) + otherNames(name -> route.formatted("closed", name));
        Path configuration = Files.writeString(files.resolve("haproxy.cfg"), """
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
                        lane.gateway(), BY_NAME, routes, lane.backend(), TlsEnds.NAMED_PORT, CLOSED));
        proxy(HAPROXY, lane, List.of("haproxy", "-db", "-f", configuration.toString()));
    }

    private void nginx(Lane lane) throws IOException {
        String routes = TlsEnds.NAME + " named;\n" + otherNames(name -> name + " closed;");
        Path configuration = Files.writeString(files.resolve("nginx.conf"), """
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
                        lane.gateway(), BY_NAME, routes, lane.backend(), TlsEnds.NAMED_PORT, CLOSED));
        proxy("nginx", lane, List.of("nginx", "-c", configuration.toString(), "-p", files.toString()));
    }

    private void proxy(String name, Lane lane, List<String> command) {
        site.in(lane.role(), "echo '1024 65000' >/proc/sys/net/ipv4/ip_local_port_range");
        BackgroundProcess process = BackgroundProcess.start(site.path(lane.role()), command);
        started.accept(process);
        Await.until(
                name + " listens",
                () -> !process.isAlive() || !site.in(lane.role(), "ss -Hltn").isBlank());
        if (!process.isAlive()) {
            throw new IllegalStateException(name + " did not start: " + process.said());
        }
        all.add(new Contender(name, lane, lane.gateway(), BY_NAME));
    }
}
