package io.weir.bench;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Clang;
import io.weir.testing.Run;
import java.nio.file.Path;
import java.util.List;

/**
 * Runs the benchmark's TLS client and server, which are C programs in {@code src/bench/c}. They do minimal work besides
 * handshakes, so that the load balancer's cost stands out.
 */
final class TlsEndpoints {

    static final String SERVER_NAME = "tenant-0.example.com";

    /** The server's port for connections that are routed by SNI. */
    static final int SNI_PORT = 8443;

    static final int PLAIN_PORT = 8444;

    private static final Path SOURCES = Checkout.WORKING_TREE.root().resolve("src/bench/c");
    private static final ObjectMapper JSON = new ObjectMapper();

    private final Site site;
    private final Path directory;

    /** The workloads that the client and the server can run. The names match those in {@code talk.h}. */
    enum Kind {
        FULL("TLS 1.3, ECDSA"),
        RESUMED("TLS 1.2, resumed"),
        RECORDED("recorded flights, no cryptography"),
        BULK("one stream, not encrypted");

        final String label;

        Kind(String label) {
            this.label = label;
        }
    }

    /**
     * The result of one run of the TLS client.
     *
     * @param machineSeconds the CPU time used during the run, summed over all CPUs
     * @param slowMillis the 99th percentile of the handshake time
     */
    record Result(
            double seconds,
            double machineSeconds,
            long handshakes,
            long bytes,
            long broken,
            double medianMillis,
            double slowMillis) {

        double perSecond() {
            return handshakes / seconds;
        }

        double cpuMicros() {
            return 1e6 * machineSeconds / handshakes;
        }

        double gigabits() {
            return 8 * bytes / seconds / 1e9;
        }
    }

    /**
     * Compiles the C programs, creates a certificate, and records the messages of one TLS handshake.
     *
     * @param directory the directory for the results
     */
    TlsEndpoints(Site site, Path directory) {
        this.site = site;
        this.directory = directory;
        for (String program : List.of("record", "server", "client")) {
            Run.command(
                    Clang.compiler(),
                    "-O2",
                    "-Wall",
                    "-Wextra",
                    "-Werror",
                    "-o",
                    directory + "/" + program,
                    SOURCES + "/" + program + ".c",
                    SOURCES + "/talk.c",
                    "-lssl",
                    "-lcrypto");
        }
        Run.shell("cd " + directory
                + "; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN="
                + SERVER_NAME
                + " -keyout key.pem -out certificate.pem; ./record " + SERVER_NAME);
    }

    /** Starts the server, and waits until it listens. */
    BackgroundProcess startServer(Kind kind) {
        BackgroundProcess server = BackgroundProcess.start(
                site.path(Site.BACKEND),
                List.of("env", "-C", directory.toString(), "./server", kind.name(), "" + SNI_PORT, "" + PLAIN_PORT));
        server.awaitLine("listening"::equals);
        return server;
    }

    /** Runs the client. Fails if more than 1 % of the connections broke, because the figures would be misleading. */
    Result runClient(Kind kind, SniContenders.Contender contender, int connections, int millis) {
        String output = site.shell(
                Site.CLIENT,
                "cd %s; ./client %s %s %s %s %s %s"
                        .formatted(
                                directory,
                                kind,
                                SERVER_NAME,
                                contender.address(),
                                contender.port(),
                                connections,
                                millis));
        try {
            Result result = JSON.readValue(output, Result.class);
            if (result.handshakes() == 0 || result.broken() * 100 > result.handshakes()) {
                throw new IllegalStateException(
                        "connections through " + contender.name() + " failed (" + kind.label + "): " + result);
            }
            return result;
        } catch (JsonProcessingException malformed) {
            throw new IllegalStateException("unexpected TLS client output: " + output, malformed);
        }
    }
}
