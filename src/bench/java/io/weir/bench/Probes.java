package io.weir.bench;

import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import io.weir.testing.Namespaces;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Measures the cost of checking the health of 2,000 targets once a second, on one CPU with Weir's JVM options. */
final class Probes implements Part {

    private static final int TARGETS = 2_000;
    private static final String WEIR = "weir";

    private static final String NGINX_CONFIG = """
            daemon off;
            user root;
            worker_processes 1;
            pid %1$s/nginx.pid;
            error_log %1$s/nginx.error crit;
            events { worker_connections 8192; }
            http {
              access_log off;
              client_body_temp_path %1$s/body;
              proxy_temp_path %1$s/proxy;
              fastcgi_temp_path %1$s/fastcgi;
              uwsgi_temp_path %1$s/uwsgi;
              scgi_temp_path %1$s/scgi;
              server {
                listen 8080 backlog=4096;
                location /name { return 200 name; }
              }
            }
            """;

    @Override
    public String name() {
        return "probe";
    }

    @Override
    public String description() {
        return "2,000 targets checked once a second by one process on one core (-Xmx128m, C1 compiler only), against nginx on"
                + " the other. Lag: a result's delay against a one-second schedule, aligned to the target's most punctual result."
                + " CPU: of the process, in cores; memory: resident.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("nginx", "taskset");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        Path directory = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-probe");
        Path file = directory.resolve("nginx.conf");
        Files.writeString(file, NGINX_CONFIG.formatted(directory));
        try (Namespaces namespaces = new Namespaces(Bench.NAME)) {
            Path namespace = namespaces.create("node");
            List<String> server =
                    List.of("taskset", "-c", "1", "nginx", "-p", directory.toString(), "-c", file.toString());
            try (BackgroundProcess _ = BackgroundProcess.start(namespace, server)) {
                for (String type : List.of("TCP", "HTTP")) {
                    measure(namespace, type, 5 * effort.loadSeconds() + 5, rows);
                }
            }
        } finally {
            Http.deleteRecursively(directory);
        }
    }

    private static void measure(Path namespace, String type, int seconds, Consumer<Row> rows) {
        try (BackgroundProcess prober = BackgroundProcess.start(namespace, proberCommand(type, seconds))) {
            List<String> fields = List.of(
                    prober.awaitLine(line -> line.startsWith("measured ")).split(" "));
            String checks = type + " checks";
            double failures = Double.parseDouble(fields.get(2));
            rows.accept(Row.of(checks, "in " + seconds + " s", WEIR, Double.parseDouble(fields.get(1)))
                    .withGoal(Goal.atLeast("made", Double.parseDouble(fields.get(1)), 0.99 * TARGETS * seconds))
                    .withGoal(Goal.atMost("failed", failures, 0)));
            rows.accept(Row.of(checks + ", lag p50", "ms", WEIR, Double.parseDouble(fields.get(3))));
            double p99LagMillis = Double.parseDouble(fields.get(4));
            rows.accept(Row.of(checks + ", lag p99", "ms", WEIR, p99LagMillis)
                    .withGoal(MemoryLatency.measure().millisAtMost("lag p99", p99LagMillis, 310_000)));
            rows.accept(Row.of(checks + ", lag max", "ms", WEIR, Double.parseDouble(fields.get(5))));
            rows.accept(Row.of(checks + ", CPU", "cores", WEIR, Double.parseDouble(fields.get(6))));
            rows.accept(Row.of(checks + ", memory", "MB resident", WEIR, prober.residentMegabytes()));
        }
    }

    private static List<String> proberCommand(String type, int seconds) {
        List<String> command = new ArrayList<>(List.of("taskset", "-c", "0"));
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of(
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-Xmx128m",
                "-Xss512k",
                "-XX:ReservedCodeCacheSize=48m"));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), ProbeLoad.class.getName()));
        command.addAll(List.of(type, "" + TARGETS, "" + seconds));
        return command;
    }
}
