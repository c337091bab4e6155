package io.weir.bench;

import io.weir.testing.BackgroundProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Simulates many targets with a single nginx server, for benchmarks of health checks. */
final class CheckedTargets {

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

    /** Starts one nginx in the backend's namespace, which answers for all target addresses. */
    static BackgroundProcess startNginx(Site site, Path directory) throws IOException {
        Path file = directory.resolve("nginx.conf");
        Files.writeString(file, NGINX_CONFIG.formatted(directory));
        return BackgroundProcess.start(
                site.path(Site.BACKEND), List.of("nginx", "-p", directory.toString(), "-c", file.toString()));
    }
}
