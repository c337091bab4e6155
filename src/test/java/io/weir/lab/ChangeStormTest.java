package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.LoadBalancer;
import io.weir.dataplane.ConfirmedFlows;
import io.weir.dataplane.PinnedDataplane;
import io.weir.lab.Site.Frames;
import io.weir.linux.NetworkNamespace;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.testing.LabTest;
import io.weir.testing.Seed;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Makes random changes through the Java API while clients connect. The changes affect proxies, targets, weights,
 * drains, forced health states, circuit breakers and whole configurations. Each new connection must reach a server that
 * was allowed when the connection was opened. Open connections must keep their server.
 */
@LabTest
class ChangeStormTest {

    private static final int SERVERS = 4;
    private static final int PORTS = 40;
    private static final int FIRST_PORT = 2000;
    private static final int CLIENTS = 6;
    private static final int MAX_OPEN_PER_CLIENT = 4;
    private static final int CLOSE_ONE_IN = 12;
    private static final int TIMEOUT_MS = 10_000;
    private static final int FIRST_CLIENT_PORT = 10_000;

    /** Deliberately small, so that clients reuse their ports. */
    private static final int CLIENT_PORTS = 2_000;

    @Test
    void no_connection_reaches_a_wrong_target_during_20_seconds_of_random_changes() throws Exception {
        runRandomChanges(Duration.ofSeconds(20));
    }

    @Test
    @Tag("slow")
    void no_connection_reaches_a_wrong_target_during_ten_minutes_of_random_changes() throws Exception {
        runRandomChanges(Duration.ofMinutes(10));
    }

    private static void runRandomChanges(Duration duration) throws Exception {
        long seed = Seed.pick();
        try (Site site = Site.twoArm(SERVERS, Frames.OFFLOADED)) {
            Path pins = site.lab().pins("storm");
            Desired emptyConfig = new Desired(List.of(), Settings.DEFAULT.withPinPath(pins));
            Path namespace = Path.of("/run/netns", site.balancer().namespace());
            try (LoadBalancer balancer = NetworkNamespace.run(namespace, () -> LoadBalancer.start(emptyConfig))) {
                new ChangeRun(site, pins, balancer, Seed.random(seed)).run(duration, seed);
            }
        }
    }

    private static final class ChangeRun {

        private final Site site;
        private final Path pins;
        private final Operator operator;
        private final AllowedServerHistory ledger = new AllowedServerHistory(PORTS);
        private final Queue<Integer> freePorts = new ConcurrentLinkedQueue<>();
        private final AtomicBoolean stopped = new AtomicBoolean();
        private final AtomicLong connections = new AtomicLong();
        private final AtomicLong responses = new AtomicLong();
        private final AtomicLong refused = new AtomicLong();

        ChangeRun(Site site, Path pins, LoadBalancer balancer, Random random) {
            this.site = site;
            this.pins = pins;
            this.operator = new Operator(site, balancer, ledger, random, SERVERS, FIRST_PORT, PORTS);
            for (int i = 0; i < CLIENT_PORTS; i++) {
                freePorts.add(FIRST_CLIENT_PORT + i);
            }
        }

        void run(Duration duration, long seed) throws Exception {
            try (ExecutorService threads =
                    Executors.newThreadPerTaskExecutor(Thread.ofVirtual().factory())) {
                List<Future<?>> clients = new ArrayList<>();
                try {
                    for (int i = 0; i < CLIENTS; i++) {
                        Random clientRandom = Seed.random(seed + 1 + i);
                        clients.add(threads.submit(() -> runClient(clientRandom)));
                    }
                    long deadline = System.nanoTime() + duration.toNanos();
                    while (System.nanoTime() < deadline && clients.stream().noneMatch(Future::isDone)) {
                        operator.performRandomAction();
                    }
                } finally {
                    stopped.set(true);
                }
                for (Future<?> client : clients) {
                    client.get();
                }
            } catch (ExecutionException failed) {
                throw new AssertionError(
                        Seed.replayHint(seed) + ", after " + operator.totalActions() + " changes", failed.getCause());
            }
            Measurements.report(
                    "seed %d: %d changes %s during %d connections, %d responses, none wrong; %d connections refused",
                    seed,
                    operator.totalActions(),
                    operator.actionCounts(),
                    connections.get(),
                    responses.get(),
                    refused.get());
            assertThat(connections.get()).isGreaterThan(100);
            assertThat(operator.totalActions()).isGreaterThan(100);
            assertThat(operator.actionCounts()).containsOnlyKeys(Operator.Action.values());
        }

        /** Runs a client that opens connections, sends a request over each, and keeps some of them open. */
        private Void runClient(Random clientRandom) throws IOException {
            List<OpenConnection> openConnections = new ArrayList<>();
            while (!stopped.get()) {
                open(clientRandom.nextInt(PORTS)).ifPresent(openConnections::add);
                for (OpenConnection open : openConnections) {
                    assertThat(request(open.connection, open.portIndex, open.clientPort, open.configVersion))
                            .as("an open connection")
                            .isEqualTo(open.server);
                }
                if (openConnections.size() > MAX_OPEN_PER_CLIENT
                        || clientRandom.nextInt(CLOSE_ONE_IN) == 0 && !openConnections.isEmpty()) {
                    close(openConnections.remove(clientRandom.nextInt(openConnections.size())));
                }
            }
            openConnections.forEach(this::close);
            return null;
        }

        private void close(OpenConnection open) {
            open.connection.close();
            freePorts.add(open.clientPort);
        }

        /**
         * Opens a connection from a unique client port. Otherwise, connections through two listeners could reach the
         * same server with identical addresses and ports.
         */
        private Optional<OpenConnection> open(int portIndex) throws IOException {
            int configVersion = ledger.latestChange(portIndex);
            int clientPort = Objects.requireNonNull(freePorts.poll(), "no free port");
            EchoClient connection;
            try {
                connection = EchoClient.tcp(
                        site.client(),
                        new InetSocketAddress(clientPort),
                        Site.VIP_V4,
                        FIRST_PORT + portIndex,
                        TIMEOUT_MS);
            } catch (ConnectException e) {
                if (ledger.hasListenedSince(portIndex, configVersion)) {
                    throw new IOException(
                            "refused by an open listener; " + diagnostics(portIndex, clientPort, configVersion), e);
                }
                refused.incrementAndGet();
                freePorts.add(clientPort);
                return Optional.empty();
            } catch (IOException failed) {
                throw new IOException(diagnostics(portIndex, clientPort, configVersion), failed);
            }
            connections.incrementAndGet();
            String server = request(connection, portIndex, clientPort, configVersion);
            int serverBit = 1 << Integer.parseInt(server.substring("web".length())) - 1;
            assertThat(ledger.allowedSince(portIndex, configVersion) & serverBit)
                    .as("%s answered at port %d", server, portIndex)
                    .isNotZero();
            return Optional.of(new OpenConnection(connection, portIndex, clientPort, configVersion, server));
        }

        private String request(EchoClient connection, int portIndex, int clientPort, int configVersion)
                throws IOException {
            try {
                String server = connection.request();
                responses.incrementAndGet();
                return server;
            } catch (IOException failed) {
                throw new IOException(diagnostics(portIndex, clientPort, configVersion), failed);
            }
        }

        /** Builds the test's failure message for a connection that could not be opened, or that broke later. */
        private String diagnostics(int portIndex, int clientPort, int configVersion) {
            StringBuilder text = new StringBuilder("from port %d to port %d; servers allowed since: %s"
                    .formatted(
                            clientPort,
                            FIRST_PORT + portIndex,
                            Integer.toBinaryString(ledger.allowedSince(portIndex, configVersion))));
            try (PinnedDataplane dataplane = PinnedDataplane.open(pins).orElseThrow()) {
                text.append("\nverdicts ").append(dataplane.counters().packetsByReason());
                text.append("\ntables ").append(dataplane.counters().tables());
                ConfirmedFlows.of(dataplane).stream()
                        .filter(flow -> flow.client().port() == clientPort)
                        .forEach(flow -> text.append("\n").append(flow));
            }
            String sockets = "ss -Htan | grep ':" + clientPort + " ' || true";
            text.append("\nclient's sockets\n").append(site.client().run(sockets));
            for (int i = 1; i <= SERVERS; i++) {
                text.append(Site.serverName(i))
                        .append("'s\n")
                        .append(site.serverHost(i).run(sockets));
            }
            return text.toString();
        }
    }

    /**
     * An open connection.
     *
     * @param portIndex the zero-based index of the listener's port
     * @param configVersion how many times the listener's configuration had changed when the connection was opened
     */
    private record OpenConnection(
            EchoClient connection, int portIndex, int clientPort, int configVersion, String server) {}
}
