package io.weir.bench;

import io.weir.bench.Site.Lane;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.BpfLink;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/** Measures each load balancer with real applications: wrk against nginx, and iperf3. */
final class Http implements Part {

    private static final String DIRECT = "direct";
    private static final String NFTABLES = "nftables";
    private static final String PASS = "XDP passing";
    private static final String WEIR = "weir XDP";
    private static final String WEIR_TC = "weir TC";
    private static final String HAPROXY = "HAProxy";

    /** The port on which nginx serves plain HTTP. */
    static final int HTTP_PORT = 8080;

    /** The port on which nginx expects a PROXY protocol header before the HTTP request. */
    static final int PROXY_PROTOCOL_PORT = 8081;

    private static final int IPERF_PORT = 5201;

    @Override
    public String name() {
        return "http";
    }

    @Override
    public String description() {
        return "wrk (64 connections) against nginx, and iperf3; each contender has its own namespace between the same client"
                + " and backend. 'direct': routed by the kernel; 'XDP passing': the same with an XDP program that passes"
                + " everything. CPU: time of wrk, nginx, HAProxy and ksoftirqd together, to which the kernel charges packet"
                + " processing on veth.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("wrk", "nginx", "haproxy", "iperf3", "nft", "curl", "ethtool");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        List<AutoCloseable> resources = new ArrayList<>();
        try {
            measure(effort, rows, resources);
        } finally {
            for (AutoCloseable resource : resources.reversed()) {
                resource.close();
            }
        }
    }

    private void measure(Effort effort, Consumer<Row> rows, List<AutoCloseable> resources) throws Exception {
        Path workDir = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-http");
        resources.add(() -> deleteRecursively(workDir));
        Site site = new Site();
        resources.add(site);
        Map<String, Contender> contenders = new LinkedHashMap<>();
        addDirect(site, contenders);
        addNftables(site, contenders);
        addXdpPass(site, contenders, resources);
        addWeir(site, contenders, resources, WEIR, ":native", " :reply-interfaces [\"server0\"]");
        addWeir(site, contenders, resources, WEIR_TC, ":tc", "");
        BackgroundProcess nginx = startDaemon(site, Site.BACKEND, nginxCommand(workDir), resources);
        BackgroundProcess haproxy = haproxy(site, contenders, workDir, resources);
        startDaemon(site, Site.BACKEND, List.of("iperf3", "-s", "-p", "" + IPERF_PORT), resources);
        contenders.values().forEach(contender -> awaitService(site, contender.address(), contender.port()));
        WrkLoad load = new WrkLoad(site, List.of(nginx, haproxy));
        keepAlive(load, contenders, effort, rows);
        newConnections(load, contenders, effort, rows);
        measureThroughput(site, contenders, effort, rows);
    }

    /** A load balancer under test, with the addresses and ports that wrk and iperf3 connect to. */
    private record Contender(Lane lane, String address, int port, String bulkAddress, int bulkPort) {}

    private static void addDirect(Site site, Map<String, Contender> contenders) {
        Lane lane = site.addLane("direct");
        contenders.put(DIRECT, new Contender(lane, lane.backend(), HTTP_PORT, lane.backend(), IPERF_PORT));
    }

    private static void addNftables(Site site, Map<String, Contender> contenders) {
        Lane lane = site.addLane("nft");
        site.shell(lane.role(), """
                nft -f - <<RULES
                table ip weirbench {
                    chain before { type nat hook prerouting priority dstnat;
                        ip daddr %1$s tcp dport 80 dnat to %2$s:%3$d
                        ip daddr %1$s tcp dport 81 dnat to %2$s:%4$d
                    }
                }
                RULES
                """.formatted(lane.vip(), lane.backend(), HTTP_PORT, IPERF_PORT));
        contenders.put(NFTABLES, new Contender(lane, lane.vip(), 80, lane.vip(), 81));
    }

    private static void addXdpPass(Site site, Map<String, Contender> contenders, List<AutoCloseable> resources)
            throws Exception {
        Lane lane = site.addLane("pass");
        Generator generator = new Generator();
        resources.add(generator);
        for (String side : List.of(Router.CLIENT_SIDE, Router.SERVER_SIDE)) {
            resources.add(attachXdpPass(site, lane, generator, side));
        }
        contenders.put(PASS, new Contender(lane, lane.backend(), HTTP_PORT, lane.backend(), IPERF_PORT));
    }

    /** Attaches an XDP program that passes all packets to one interface of the lane's router. */
    static BpfLink attachXdpPass(Site site, Lane lane, Generator generator, String side) throws Exception {
        return NetworkNamespace.run(site.path(lane.role()), () -> generator.attach("pass", side));
    }

    private static void addWeir(
            Site site,
            Map<String, Contender> contenders,
            List<AutoCloseable> resources,
            String name,
            String mode,
            String extraSettings) {
        Lane lane = site.addLane(mode.substring(1));
        String proxy = "{:name \"%s\" :listen {:interfaces [\"client0\"] :address \"%s\" :port %d :protocols [:tcp]}"
                + " :default-target {:ip \"%s\" :port %d}}";
        String proxies = "[" + proxy.formatted("web", lane.vip(), 80, lane.backend(), HTTP_PORT) + "\n"
                + proxy.formatted("bulk", lane.vip(), 81, lane.backend(), IPERF_PORT) + "]";
        resources.add(
                new WeirProcess(site.path(lane.role()), lane.role(), proxies, ":xdp-mode " + mode + extraSettings));
        contenders.put(name, new Contender(lane, lane.vip(), 80, lane.vip(), 81));
    }

    static List<String> nginxCommand(Path workDir) throws IOException {
        Path configuration = workDir.resolve("nginx.conf");
        Files.writeString(configuration, """
                daemon off;
                master_process off;
                pid %1$s/nginx.pid;
                error_log stderr crit;
                events { worker_connections 4096; }
                http {
                    access_log off;
                    keepalive_requests 100000000;
                    server { listen %2$d backlog=4096; listen %3$d backlog=4096 proxy_protocol; location / { return 200 "hello\\n"; } }
                }
                """.formatted(workDir, HTTP_PORT, PROXY_PROTOCOL_PORT));
        return List.of("nginx", "-c", configuration.toString(), "-p", workDir.toString());
    }

    private static BackgroundProcess haproxy(
            Site site, Map<String, Contender> contenders, Path workDir, List<AutoCloseable> resources)
            throws IOException {
        Lane lane = site.addLane("haproxy");
        contenders.put(HAPROXY, new Contender(lane, lane.gateway(), 80, lane.gateway(), 81));
        return startDaemon(
                site,
                lane.role(),
                haproxy(workDir, """
                listen web
                    bind %1$s:80
                    server one %2$s:%3$d
                listen bulk
                    bind %1$s:81
                    server one %2$s:%4$d
                """.formatted(lane.gateway(), lane.backend(), HTTP_PORT, IPERF_PORT)),
                resources);
    }

    static List<String> haproxy(Path workDir, String listeners) throws IOException {
        Path configuration = workDir.resolve("haproxy.cfg");
        Files.writeString(configuration, """
                global
                    nbthread 1
                    maxconn 8000
                defaults
                    mode tcp
                    timeout connect 5s
                    timeout client 60s
                    timeout server 60s
                """ + listeners);
        return List.of("haproxy", "-db", "-f", configuration.toString());
    }

    private static BackgroundProcess startDaemon(
            Site site, String role, List<String> command, List<AutoCloseable> resources) {
        BackgroundProcess daemon = BackgroundProcess.start(site.path(role), command);
        resources.add(daemon);
        return daemon;
    }

    static void awaitService(Site site, String address, int port) {
        site.shell(
                Site.CLIENT,
                "curl -s -o /dev/null --retry 30 --retry-delay 1 --retry-connrefused --max-time 40 http://" + address
                        + ":" + port + "/");
    }

    private static void keepAlive(WrkLoad load, Map<String, Contender> contenders, Effort effort, Consumer<Row> rows) {
        Map<String, List<WrkLoad.Result>> results = measureInterleaved(load, contenders, effort, "");
        Row rate = row("keep-alive", "requests a second", results, WrkLoad.Result::perSecond);
        rows.accept(rate.withGoal(Goal.atLeast("weir XDP / direct", rate.ratio(WEIR, DIRECT), 0.9)));
        rows.accept(row("keep-alive, p50", "ms", results, WrkLoad.Result::medianMillis));
        rows.accept(row("keep-alive, p99", "ms", results, WrkLoad.Result::p99Millis));
        Row cpu = row("CPU of a keep-alive request", "µs", results, WrkLoad.Result::cpuMicros);

        rows.accept(cpu.withGoal(Goal.atMost(
                "weir XDP adds / HAProxy adds", addedCpuMicros(cpu, WEIR) / addedCpuMicros(cpu, HAPROXY), 0.2)));
    }

    private static void newConnections(
            WrkLoad load, Map<String, Contender> contenders, Effort effort, Consumer<Row> rows) {
        Map<String, List<WrkLoad.Result>> results =
                measureInterleaved(load, contenders, effort, "-H 'Connection: close'");
        Row rate = row("new connection for each request", "requests a second", results, WrkLoad.Result::perSecond);
        rows.accept(rate.withGoal(Goal.atLeast("weir XDP / XDP passing", rate.ratio(WEIR, PASS), 0.95)));
        rows.accept(row("new connections, p50", "ms", results, WrkLoad.Result::medianMillis));
        rows.accept(row("new connections, p99", "ms", results, WrkLoad.Result::p99Millis));
        Row cpu = row("CPU of a connection", "µs", results, WrkLoad.Result::cpuMicros);
        rows.accept(cpu.withGoal(Goal.atMost(
                        "weir XDP adds / nftables adds",
                        addedCpuMicros(cpu, WEIR) / addedCpuMicros(cpu, NFTABLES),
                        0.5))
                .withNote(String.format(
                        Locale.ROOT, "an XDP program that only passes adds %.1f µs", addedCpuMicros(cpu, PASS))));
    }

    /**
     * Returns how much more CPU time a load balancer uses than plain routing. The difference is computed for each round
     * of the benchmark, and the median is returned.
     */
    private static double addedCpuMicros(Row cpu, String contender) {
        return Math.max(
                0,
                cpu.of(contender)
                        .combine(cpu.of(DIRECT), (measured, baseline) -> measured - baseline)
                        .median());
    }

    private static Map<String, List<WrkLoad.Result>> measureInterleaved(
            WrkLoad load, Map<String, Contender> contenders, Effort effort, String options) {
        Map<String, List<WrkLoad.Result>> results = new LinkedHashMap<>();
        for (int round = 0; round < effort.trafficRounds(); round++) {
            contenders.forEach((name, contender) -> results.computeIfAbsent(name, key -> new ArrayList<>())
                    .add(load.run(contender.address(), contender.port(), effort.loadSeconds(), options)));
        }
        return results;
    }

    static Row row(
            String name,
            String unit,
            Map<String, List<WrkLoad.Result>> results,
            java.util.function.ToDoubleFunction<WrkLoad.Result> metric) {
        Map<String, Samples> values = new LinkedHashMap<>();
        results.forEach((contender, runs) -> values.put(
                contender, new Samples(runs.stream().mapToDouble(metric).toArray())));
        return Row.of(name, unit, values);
    }

    /**
     * Measures the throughput of one TCP stream, first without NIC offloads and then with them. The second run leaves
     * out XDP: with offloads, a veth delivers packets with unfinished checksums, which XDP cannot handle.
     */
    private static void measureThroughput(
            Site site, Map<String, Contender> contenders, Effort effort, Consumer<Row> rows) {
        rows.accept(measureThroughput(site, contenders, effort, "one stream, offloads off"));
        Map<String, Contender> offloadCapable = new LinkedHashMap<>(contenders);
        offloadCapable.keySet().removeAll(List.of(PASS, WEIR));
        offloadCapable.values().forEach(contender -> site.setOffloads(contender.lane(), true));
        rows.accept(measureThroughput(site, offloadCapable, effort, "one stream, offloads on"));
    }

    private static Row measureThroughput(Site site, Map<String, Contender> contenders, Effort effort, String name) {
        Map<String, double[]> rates = new LinkedHashMap<>();
        contenders.keySet().forEach(contender -> rates.put(contender, new double[effort.bulkRounds()]));
        for (int round = 0; round < effort.bulkRounds(); round++) {
            for (Map.Entry<String, Contender> entry : contenders.entrySet()) {
                Contender contender = entry.getValue();
                rates.get(entry.getKey())[round] = IperfStream.gigabitsPerSecond(
                        site, contender.bulkAddress(), contender.bulkPort(), effort.loadSeconds());
            }
        }
        Map<String, Samples> values = new LinkedHashMap<>();
        rates.forEach((contender, samples) -> values.put(contender, new Samples(samples)));
        return Row.of(name, "Gb/s", values);
    }

    static void deleteRecursively(Path directory) throws IOException {
        try (var paths = Files.walk(directory)) {
            for (Path file : paths.sorted(java.util.Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }
}
