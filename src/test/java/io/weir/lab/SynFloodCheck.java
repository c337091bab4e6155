package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Desired;
import io.weir.model.Listen;
import io.weir.model.Mode;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Checks that clients can use a VIP during a SYN flood at the packet generator's full rate. The load balancer has
 * separate interfaces for clients and servers.
 */
final class SynFloodCheck {

    static final Duration FLOOD_DURATION = Duration.ofSeconds(10);
    static final int IDLE_CONNECTIONS = 1000;
    static final int BUSY_CONNECTIONS = 100;
    private static final int CONNECTING_CLIENTS = 32;

    /**
     * The maximum number of outstanding requests. A higher limit would overload the test servers' virtual thread
     * scheduler, and new connections could time out.
     */
    private static final int MAX_PENDING_REQUESTS = 16;

    /** The pause between new connections. It keeps the client from running out of ports. */
    private static final Duration CONNECT_INTERVAL = Duration.ofMillis(200);

    /** Enough time for three SYNs, which are sent after 0, 1 and 3 seconds. */
    private static final int TIMEOUT_MS = 5_000;

    private SynFloodCheck() {}

    /**
     * Runs the SYN flood test once for each forwarding mode. Offloads must be disabled on the site's veth interfaces.
     */
    static void flood(Site site, Weir weir, Settings settings, Mode... modes) throws Exception {
        Host flooder = addFlooder(site);
        Desired desired = site.desired(settings.withXdpMode(XdpMode.NATIVE), 50, 50);
        for (Mode mode : modes) {
            weir.runOrReconfigure(weir.configText(new Desired(
                    desired.proxies().stream()
                            .map(proxy -> Site.proxy(
                                            proxy.name(), onBothInterfaces(proxy.listen()), proxy.defaultGroup())
                                    .with(ProxyOption.MODE, mode))
                            .toList(),
                    desired.settings())));
            assertThat(weir.attachMode("flood")).isEqualTo("native");
            assertClientsSurviveFlood(site, flooder, settings, mode);
        }
    }

    private static void assertClientsSurviveFlood(Site site, Host flooder, Settings settings, Mode mode)
            throws Exception {
        // Run the clients on platform threads. As virtual threads, they would starve the test servers' virtual threads.
        try (ExecutorService clients =
                Executors.newThreadPerTaskExecutor(Thread.ofPlatform().factory())) {
            List<EchoClient> idle = open(site, IDLE_CONNECTIONS);
            List<EchoClient> busy = open(site, BUSY_CONNECTIONS);
            List<EchoClient.EchoReply> firstReplies = new ArrayList<>();
            for (EchoClient connection : idle) {
                firstReplies.add(connection.requestDetails());
            }
            assertThat(firstReplies.getFirst().address().equals(Site.CLIENT_V4))
                    .as("the servers see the client's address in %s", mode)
                    .isEqualTo(mode == Mode.NAT);

            AtomicBoolean stopped = new AtomicBoolean();
            AtomicLong requests = new AtomicLong();
            Semaphore permits = new Semaphore(MAX_PENDING_REQUESTS, true);
            List<Future<?>> busyTasks = busy.stream()
                    .<Future<?>>map(
                            connection -> clients.submit(() -> sendRequests(connection, permits, stopped, requests)))
                    .toList();
            AtomicLong attempts = new AtomicLong();
            AtomicLong succeeded = new AtomicLong();
            List<Future<?>> connectTasks = new ArrayList<>();
            for (int i = 0; i < CONNECTING_CLIENTS; i++) {
                connectTasks.add(clients.submit(() -> connectRepeatedly(site, stopped, attempts, succeeded)));
            }
            SynFlood.Result sent;
            try {
                sent = SynFlood.run(flooder, site.balancer(), "flood", Site.VIP_V4, Site.PORT, FLOOD_DURATION, false);
            } finally {
                stopped.set(true);
            }
            for (Future<?> task : busyTasks) {
                task.get();
            }
            for (Future<?> task : connectTasks) {
                task.get();
            }

            for (int i = 0; i < IDLE_CONNECTIONS; i++) {
                assertThat(idle.get(i).requestDetails())
                        .as("idle flow %d in %s", i, mode)
                        .isEqualTo(firstReplies.get(i));
            }
            Measurements.report(
                    "%s, tables for %,d connections: %.0f SYNs a second for %d s, %s; %d idle and %d busy flows survived (%d requests answered); %d of %d new"
                            + " connections succeeded",
                    mode,
                    settings.maxConnections(),
                    sent.syns() / (double) FLOOD_DURATION.toSeconds(),
                    FLOOD_DURATION.toSeconds(),
                    sent.generator(),
                    IDLE_CONNECTIONS,
                    BUSY_CONNECTIONS,
                    requests.get(),
                    succeeded.get(),
                    attempts.get());
            assertThat(attempts.get()).as("attempts in %s", mode).isGreaterThan(CONNECTING_CLIENTS);
            assertThat(succeeded.get()).as("new connections in %s", mode).isGreaterThanOrEqualTo((long)
                    Math.ceil(0.9 * attempts.get()));
            idle.forEach(EchoClient::close);
            busy.forEach(EchoClient::close);
        }
    }

    /**
     * Adds a host that sends the SYN flood over its own link. If the flood shared the clients' link, it would fill the
     * queue there, and client packets would be lost before they reach Weir. The flood does share the servers' links, so
     * those get a queue for each CPU.
     */
    static Host addFlooder(Site site) {
        site.links().forEach(Link::withQueuePerCpu);
        Host flooder = site.lab().host("flooder");
        site.lab().link(site.balancer(), "flood", flooder, "eth0").withoutOffloads();
        site.balancer().address("flood", "10.63.0.1/24");
        flooder.address("eth0", "10.63.0.2/24");
        site.balancer().route("10.64.0.0/10", "10.63.0.2");
        return flooder;
    }

    static Listen onBothInterfaces(Listen listen) {
        return new Listen(List.of("front", "flood"), listen.port(), listen.address(), listen.protocols());
    }

    static List<EchoClient> open(Site site, int count) {
        return ParallelClients.open(count, () -> EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT));
    }

    private static Void sendRequests(
            EchoClient connection, Semaphore permits, AtomicBoolean stopped, AtomicLong requests) throws IOException {
        EchoClient.EchoReply firstReply = connection.requestDetails();
        while (!stopped.get()) {
            permits.acquireUninterruptibly();
            try {
                assertThat(connection.requestDetails()).isEqualTo(firstReply);
            } finally {
                permits.release();
            }
            requests.incrementAndGet();
        }
        return null;
    }

    private static Void connectRepeatedly(Site site, AtomicBoolean stopped, AtomicLong attempts, AtomicLong succeeded) {
        while (!stopped.get()) {
            attempts.incrementAndGet();
            try (EchoClient connection = EchoClient.tcp(
                    site.client(),
                    new java.net.InetSocketAddress(0).getAddress(),
                    Site.VIP_V4,
                    Site.PORT,
                    TIMEOUT_MS)) {
                connection.requestDetails();
                succeeded.incrementAndGet();
            } catch (IOException failed) {
                // Ignore the failure, because the test counts only successful connections.
            }
            LockSupport.parkNanos(CONNECT_INTERVAL.toNanos());
        }
        return null;
    }
}
