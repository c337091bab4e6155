package io.weir.cli.demo;

import io.weir.cli.CommandFailure;
import io.weir.linux.files.LockFile;
import io.weir.linux.files.OwnFiles;
import io.weir.model.Interrupts;
import io.weir.node.host.ReadyFile;
import io.weir.node.host.RuntimeFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/**
 * Runs the steps of the demo. A step is printed with a check mark only after its result was verified. The first check
 * that fails ends the demo with a {@link CommandFailure}. The demo always removes everything that it created.
 */
public final class Demo implements AutoCloseable {

    private static final int SERVER_PORT = 8080;
    private static final int CONNECTIONS = 1000;
    private static final long BYTES_PER_SECOND = 16L << 20;
    private static final long DOWNLOAD_BYTES = 6 * BYTES_PER_SECOND;

    private static final Path PINS = Path.of("/sys/fs/bpf/weir-demo");
    private static final LockFile LOCK =
            new LockFile(OwnFiles.RUN_DIR.resolve("demos.lock"), OwnFiles.RUN_DIR.resolve("demo.lock"));
    private static final Map<String, Integer> WEIGHTS = Map.of("web-1", 50, "web-2", 30, "web-3", 20);

    private static final String INTRODUCTION = """
            Weir's demo: a client, a load balancer and three servers on one switch, each in a network namespace.

              client          load balancer         web-1         web-2         web-3
              192.0.2.10      192.0.2.80:80         192.0.2.21    192.0.2.22    192.0.2.23
              2001:db8::10    [2001:db8::80]:80     weight 50     weight 30     weight 20
              ─────┴───────────────┴─────────────────────┴─────────────┴─────────────┴─────
            """;

    private final PrintWriter out;
    private final CountDownLatch cleanedUp = new CountDownLatch(1);
    private final long startNanos = System.nanoTime();
    private final Path config;

    private Demo(PrintWriter out) throws IOException {
        this.out = out;
        this.config = Files.createTempFile("weir-demo", ".edn");
    }

    /** Fails if another demo is running. */
    public static void run(PrintWriter out) {
        try (LockFile.HeldLock _ = acquire(LOCK);
                Demo demo = new Demo(out)) {
            demo.runSteps();
        } catch (IOException e) {
            throw CommandFailure.failed("cannot write or remove a temporary file: " + e.getMessage(), e);
        }
    }

    /** Allows only one demo at a time, because all demos use the same namespaces and BPF pin paths. */
    static LockFile.HeldLock acquire(LockFile file) {
        try {
            return file.tryLock(0).orElseThrow(OverlappingFileLockException::new);
        } catch (OverlappingFileLockException e) {
            throw CommandFailure.failed("another demo is running: wait until it ends");
        } catch (IOException e) {
            throw CommandFailure.failed("cannot lock out other demos: " + e.getMessage(), e);
        }
    }

    private void runSteps() throws IOException {
        Thread mainThread = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().unstarted(() -> interrupt(mainThread)));
        out.println(INTRODUCTION);
        setUp();
        DemoProcess weir = startWeir();
        printPassed("weir is running (PID " + weir.pid() + "); the packets stay in the kernel");
        checkDistribution();
        stopWeir(restartWeir(weir));
        out.println();
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos);
        out.println("All checks passed in " + seconds + " s; everything is removed.");
    }

    private void setUp() throws IOException {
        removeNetwork(); // a killed demo may have left its network behind
        DemoNetwork.build();
        List<DemoProcess> servers = new ArrayList<>();
        for (int number = 1; number <= DemoNetwork.SERVERS; number++) {
            servers.add(new DemoProcess(
                    DemoNetwork.server(number),
                    List.of("demo-server", "--name=web-" + number, "--port=" + SERVER_PORT)));
        }
        servers.forEach(server -> server.awaitLine(DemoServer.READY::equals));
        printPassed("three servers that answer HTTP and UDP, and know nothing of a load balancer");
        String web = proxy("web", DemoNetwork.VIP_V4, DemoNetwork::serverV4);
        String web6 = proxy("web6", DemoNetwork.VIP_V6, DemoNetwork::serverV6);
        Files.writeString(config, "{:proxies [%s %s] :settings {:pin-path \"%s\"}}".formatted(web, web6, PINS));
    }

    private static String proxy(String name, String vip, IntFunction<String> server) {
        return """
                {:name "%2$s"
                 :listen {:interfaces ["eth0"] :address "%3$s" :port 80 :protocols [:tcp :udp]}
                 :mode :full-nat
                 :default-target [{:ip "%4$s" :port %1$d :weight 50}
                                  {:ip "%5$s" :port %1$d :weight 30}
                                  {:ip "%6$s" :port %1$d :weight 20}]}
                """.formatted(SERVER_PORT, name, vip, server.apply(1), server.apply(2), server.apply(3));
    }

    private DemoProcess startWeir() {
        RuntimeFile.READY.of(PINS).remove(); // a killed node leaves its ready file behind
        DemoProcess weir = new DemoProcess(DemoNetwork.BALANCER, List.of("run", "-c", config.toString()));
        weir.awaitCondition(() -> ReadyFile.isReady(PINS));
        return weir;
    }

    private void checkDistribution() {
        out.println();
        printRow(CONNECTIONS + " new connections each, %", ServerShares.headings(WEIGHTS));
        printRow("the weights", new ServerShares(WEIGHTS, WEIGHTS).shares());
        for (String protocol : List.of("http", "udp")) {
            for (String vip : List.of(DemoNetwork.VIP_V4, DemoNetwork.VIP_V6)) {
                ServerShares distribution = tally(client(protocol, vip, "--count=" + CONNECTIONS), CONNECTIONS);
                String family = vip.equals(DemoNetwork.VIP_V4) ? "IPv4" : "IPv6";
                printRow((protocol.equals("http") ? "TCP" : "UDP") + " over " + family, distribution.shares());
                expect(distribution.followsWeights(), "the distribution does not follow the weights");
            }
        }
        out.println();
        printPassed("every connection was answered, in the proportion of the weights");
        expect(!DemoNetwork.isForwarding(), "the load balancer forwards packets that are not addressed to it");
        printPassed(
                "every server saw the VIP as the source (:mode :full-nat): no route was needed, and forwarding is off");
    }

    private DemoProcess restartWeir(DemoProcess weir) {
        out.println();
        DemoProcess first = startDownload(DemoNetwork.VIP_V4);
        String percent = first.awaitLine(line -> percent(line) >= 25);
        weir.kill();
        out.println("  kill -9 " + weir.pid() + ", at " + percent + " % of a download");
        checkReplies("new connections are answered while weir is down");
        first.finish();
        printPassed("the download is complete and its checksum is correct");

        DemoProcess second = startDownload(DemoNetwork.VIP_V6);
        percent = second.awaitLine(line -> percent(line) >= 5);
        long restartNanos = System.nanoTime();
        DemoProcess restarted = startWeir();
        String seconds = String.format(Locale.ROOT, "%.1f", (System.nanoTime() - restartNanos) / 1e9);
        out.println("  weir started again, at " + percent + " % of another download; after " + seconds
                + " s it has taken over the data path");
        checkReplies("new connections are answered");
        second.finish();
        printPassed("that download is complete and its checksum is correct too");
        return restarted;
    }

    private void stopWeir(DemoProcess weir) {
        out.println();
        weir.stop();
        checkReplies("stopped by SIGTERM, the data path keeps forwarding");
        detach();
        expect(!Files.exists(PINS), "weir detach left " + PINS);
        List<String> output = client("http", DemoNetwork.VIP_V4, "--count=10").finish();
        expect(
                output.equals(List.of(DemoClient.REFUSED + " 10")),
                "the VIP still responds after weir detach: " + output);
        printPassed("weir detach removes the data path: connections are refused, no pin is left");
    }

    private void checkReplies(String message) {
        tally(client("all", DemoNetwork.VIP_V4 + "," + DemoNetwork.VIP_V6, "--count=50"), 4 * 50);
        printPassed(message);
    }

    private static ServerShares tally(DemoProcess client, int count) {
        ServerShares distribution = ServerShares.parse(client.finish(), WEIGHTS);
        expect(distribution.total() == count, "only " + distribution.total() + " of " + count + " were answered");
        return distribution;
    }

    private DemoProcess startDownload(String vip) {
        return client("download", vip, "--bytes=" + DOWNLOAD_BYTES, "--bytes-per-second=" + BYTES_PER_SECOND);
    }

    private static int percent(String line) {
        return line.matches("[0-9]{1,3}") ? Integer.parseInt(line) : 0;
    }

    private static DemoProcess client(String mode, String vip, String... options) {
        List<String> arguments = new ArrayList<>(List.of("demo-client", mode, "--address", vip, "--port", "80"));
        arguments.addAll(List.of(options));
        return new DemoProcess(DemoNetwork.CLIENT, arguments);
    }

    private static void expect(boolean condition, String message) {
        if (!condition) {
            throw CommandFailure.failed(message);
        }
    }

    private void printRow(String label, String shares) {
        out.println(String.format("  %-30s%s", label, shares));
    }

    private void printPassed(String message) {
        out.println("✓ " + message);
    }

    /**
     * On Ctrl-C, interrupts the main thread and waits for it to clean up. Cleaning up here would race with that thread.
     */
    private void interrupt(Thread mainThread) {
        if (cleanedUp.getCount() > 0) {
            mainThread.interrupt();
            Interrupts.await(() -> cleanedUp.await(10, TimeUnit.SECONDS));
        }
    }

    @Override
    public void close() throws IOException {
        Thread.interrupted(); // clear the interrupt flag, so that the cleanup commands can run
        try {
            removeNetwork();
            Files.deleteIfExists(config);
        } finally {
            cleanedUp.countDown();
        }
    }

    private static void removeNetwork() {
        DemoNetwork.killProcesses();
        if (DemoNetwork.existingNamespaces().contains(DemoNetwork.BALANCER) && Files.exists(PINS)) {
            detach();
        }
        DemoNetwork.remove();
        removePins();
    }

    private static void detach() {
        new DemoProcess(DemoNetwork.BALANCER, List.of("detach", "--pin-path", PINS.toString())).finish();
    }

    /** Removes the demo's BPF pins. Deleting the network namespace does not remove them. */
    private static void removePins() {
        if (!Files.exists(PINS)) {
            return;
        }
        try {
            OwnFiles.requireSafe(PINS);
            try (var paths = Files.walk(PINS)) {
                for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(path);
                }
            }
        } catch (IOException e) {
            throw CommandFailure.failed("cannot remove " + PINS + ": " + e.getMessage(), e);
        }
    }
}
