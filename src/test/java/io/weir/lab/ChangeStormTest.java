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
    private static final int KEPT = 4;
    private static final int QUESTIONS = 12;
    private static final int TIMEOUT_MS = 10_000;
    private static final int FIRST_CLIENT_PORT = 10_000;

    /**
     * The number of client ports. It is deliberately small, to test port reuse: a new connection may use a client port
     * that still has an old flow to another listener.
     */
    private static final int CLIENT_PORTS = 2_000;

    @Test
    void no_connection_reaches_a_wrong_target_during_20_seconds_of_random_changes() throws Exception {
        storm(Duration.ofSeconds(20));
    }

    @Test
    @Tag("slow")
    void no_connection_reaches_a_wrong_target_during_ten_minutes_of_random_changes() throws Exception {
        storm(Duration.ofMinutes(10));
    }

    private static void storm(Duration length) throws Exception {
        long seed = Seed.pick();
        try (Site site = Site.twoArm(SERVERS, Frames.OFFLOADED)) {
            Path pins = site.lab().pins("storm");
            Desired nothing = new Desired(List.of(), Settings.DEFAULT.withPinPath(pins));
            Path namespace = Path.of("/run/netns", site.balancer().namespace());
            try (LoadBalancer balancer = NetworkNamespace.run(namespace, () -> LoadBalancer.start(nothing))) {
                new Storm(site, pins, balancer, Seed.random(seed)).rage(length, seed);
            }
        }
    }

    private static final class Storm {

        private final Site site;
        private final Path pins;
        private final Operator operator;
        private final StormLedger ledger = new StormLedger(PORTS);
        private final Queue<Integer> freePorts = new ConcurrentLinkedQueue<>();
        private final AtomicBoolean over = new AtomicBoolean();
        private final AtomicLong connections = new AtomicLong();
        private final AtomicLong answers = new AtomicLong();
        private final AtomicLong refused = new AtomicLong();

        Storm(Site site, Path pins, LoadBalancer balancer, Random random) {
            this.site = site;
            this.pins = pins;
            this.operator = new Operator(site, balancer, ledger, random, SERVERS, FIRST_PORT, PORTS);
            for (int i = 0; i < CLIENT_PORTS; i++) {
                freePorts.add(FIRST_CLIENT_PORT + i);
            }
        }

        void rage(Duration length, long seed) throws Exception {
            try (ExecutorService threads =
                    Executors.newThreadPerTaskExecutor(Thread.ofVirtual().factory())) {
                List<Future<?>> clients = new ArrayList<>();
                try {
                    for (int i = 0; i < CLIENTS; i++) {
                        Random own = Seed.random(seed + 1 + i);
                        clients.add(threads.submit(() -> visit(own)));
                    }
                    long end = System.nanoTime() + length.toNanos();
                    while (System.nanoTime() < end && clients.stream().noneMatch(Future::isDone)) {
                        operator.act();
                    }
                } finally {
                    over.set(true);
                }
                for (Future<?> client : clients) {
                    client.get();
                }
            } catch (ExecutionException failed) {
                throw new AssertionError(
                        Seed.replay(seed) + ", after " + operator.times() + " changes", failed.getCause());
            }
            Proof.say(
                    "seed %d: %d changes %s during %d connections, %d responses, none wrong; %d connections refused",
                    seed, operator.times(), operator.done(), connections.get(), answers.get(), refused.get());
            assertThat(connections.get()).isGreaterThan(100);
            assertThat(operator.times()).isGreaterThan(100);
            assertThat(operator.done()).containsOnlyKeys(Operator.Action.values());
        }

        /** Runs a client that opens connections, sends a request over each, and keeps some of them open. */
        private Void visit(Random own) throws IOException {
            List<Visit> kept = new ArrayList<>();
            while (!over.get()) {
                open(own.nextInt(PORTS)).ifPresent(kept::add);
                for (Visit visit : kept) {
                    assertThat(ask(visit.conversation, visit.port, visit.clientPort, visit.then))
                            .as("an open connection")
                            .isEqualTo(visit.server);
                }
                if (kept.size() > KEPT || own.nextInt(QUESTIONS) == 0 && !kept.isEmpty()) {
                    close(kept.remove(own.nextInt(kept.size())));
                }
            }
            kept.forEach(this::close);
            return null;
        }

        private void close(Visit visit) {
            visit.conversation.close();
            freePorts.add(visit.clientPort);
        }

        /**
         * Opens a connection from a client port that no other connection uses. If the kernel chose the port, it could
         * pick the same one for two listeners. A server behind both listeners could not tell the two connections apart.
         */
        private Optional<Visit> open(int port) throws IOException {
            int then = ledger.now(port);
            int clientPort = Objects.requireNonNull(freePorts.poll(), "no free port");
            Conversation conversation;
            try {
                conversation = Conversation.tcp(
                        site.client(), new InetSocketAddress(clientPort), Site.VIP_V4, FIRST_PORT + port, TIMEOUT_MS);
            } catch (ConnectException nobody) {
                if (ledger.alwaysOpenSince(port, then)) {
                    throw new IOException("refused by an open listener; " + evidence(port, clientPort, then), nobody);
                }
                refused.incrementAndGet();
                freePorts.add(clientPort);
                return Optional.empty();
            } catch (IOException failed) {
                throw new IOException(evidence(port, clientPort, then), failed);
            }
            connections.incrementAndGet();
            String server = ask(conversation, port, clientPort, then);
            int bit = 1 << Integer.parseInt(server.substring("web".length())) - 1;
            assertThat(ledger.allowedSince(port, then) & bit)
                    .as("%s answered at port %d", server, port)
                    .isNotZero();
            return Optional.of(new Visit(conversation, port, clientPort, then, server));
        }

        private String ask(Conversation conversation, int port, int clientPort, int then) throws IOException {
            try {
                String server = conversation.ask();
                answers.incrementAndGet();
                return server;
            } catch (IOException failed) {
                throw new IOException(evidence(port, clientPort, then), failed);
            }
        }

        /** Builds the test's failure message for a connection that could not be opened, or that broke later. */
        private String evidence(int port, int clientPort, int then) {
            StringBuilder text = new StringBuilder("from port %d to port %d; servers allowed since: %s"
                    .formatted(clientPort, FIRST_PORT + port, Integer.toBinaryString(ledger.allowedSince(port, then))));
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
                text.append(Site.name(i))
                        .append("'s\n")
                        .append(site.serverHost(i).run(sockets));
            }
            return text.toString();
        }
    }

    /**
     * An open connection.
     *
     * @param port the zero-based index of the listener's port
     * @param then how many times the listener's configuration had changed when the connection was opened
     */
    private record Visit(Conversation conversation, int port, int clientPort, int then, String server) {}
}
