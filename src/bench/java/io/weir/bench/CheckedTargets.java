package io.weir.bench;

import io.weir.lab.Await;
import io.weir.testing.BackgroundProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Simulates many targets with a single nginx server, for benchmarks of health checks. */
final class CheckedTargets {

    static final String SETTINGS = ":health-check-enabled true :metrics {:enabled true} :admin-api {:enabled true}";
    static final String SCRAPE_COMMAND = "curl -sf http://127.0.0.1:9090/metrics";

    private static final String NGINX_CONFIG = """
            daemon off;
            user root;
            pid %1$s/nginx.pid;
            error_log %1$s/nginx.error crit;
            events { worker_connections 4096; }
            http {
              access_log off;
              server { listen 8080 backlog=4096; location / { return 200 name; } }
            }
            """;

    private CheckedTargets() {}

    /** Creates a load balancer's namespace. Adds a route to 10.3.0.0/16, the network of the health-checked targets. */
    static Site.Lane lane(Site site, String name) {
        Site.Lane lane = site.addLane(name);
        site.setOffloads(lane, false);
        site.shell(lane.role(), "ip link set lo up; ip route add 10.3.0.0/16 via " + lane.backend());
        site.shell(Site.BACKEND, "ip link set lo up; ip route add local 10.3.0.0/16 dev lo");
        return lane;
    }

    /** Makes the backend drop the packets for all targets, so that every check times out. */
    static void stopAnswering(Site site) {
        site.shell(Site.BACKEND, "ip route del local 10.3.0.0/16 dev lo; ip route add blackhole 10.3.0.0/16");
    }

    /** Waits until a node with {@link #SETTINGS} has checked this many targets. */
    static void awaitChecks(Site site, Site.Lane lane, int targets) {
        String countCommand = SCRAPE_COMMAND + " | grep -c '^lb_health_check_latency_seconds_count' || true";
        Await.until(
                "all targets are checked",
                () -> site.shell(lane.role(), countCommand).strip().equals(String.valueOf(targets)));
    }

    /** Returns consecutive targets in EDN syntax. {@code weightDelta} is added to the weight of the first one. */
    static String group(int first, int count, int weightDelta) {
        return IntStream.range(first, first + count)
                .mapToObj(i -> "{:ip \"10.3.%d.%d\" :port 8080 :weight %d}"
                        .formatted(i / 250, 1 + i % 250, i == first ? 10 + weightDelta : 10))
                .collect(Collectors.joining(" ", "[", "]"));
    }

    /** Starts one nginx in the backend's namespace, which answers for all target addresses. */
    static BackgroundProcess startNginx(Site site, Path directory) throws IOException {
        Path file = directory.resolve("nginx.conf");
        Files.writeString(file, NGINX_CONFIG.formatted(directory));
        return BackgroundProcess.start(
                site.path(Site.BACKEND), List.of("nginx", "-p", directory.toString(), "-c", file.toString()));
    }
}
