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
final class FloodedSite {

    static final Duration FLOOD = Duration.ofSeconds(10);
    static final int IDLE = 1000;
    static final int BUSY = 100;
    private static final int NEWCOMERS = 32;

    /**
     * The maximum number of outstanding requests. A higher limit would overload the test servers' virtual thread
     * scheduler, and new connections could time out.
     */
    private static final int MAX_PENDING_REQUESTS = 16;

    /** The pause between new connections. It keeps the client from running out of ports. */
    private static final Duration NEWCOMER_INTERVAL = Duration.ofMillis(200);

    /** Enough time for three SYNs, which are sent after 0, 1 and 3 seconds. */
    private static final int TIMEOUT_MS = 5_000;

    private FloodedSite() {}

    /**
     * Runs the SYN flood test once for each forwarding mode. Offloads must be disabled on the site's veth interfaces.
     */
    static void flood(Site site, Weir weir, Settings settings, Mode... modes) throws Exception {
        Host flooder = flooder(site);
        Desired desired = site.desired(settings.withXdpMode(XdpMode.NATIVE), 50, 50);
        for (Mode mode : modes) {
            weir.runOrReconfigure(weir.text(new Desired(
                    desired.proxies().stream()
                            .map(proxy -> Site.proxy(proxy.name(), bothCables(proxy.listen()), proxy.defaultGroup())
                                    .with(ProxyOption.MODE, mode))
                            .toList(),
                    desired.settings())));
            assertThat(weir.attachedAs("flood")).isEqualTo("native");
            assertClientsSurviveFlood(site, flooder, settings, mode);
        }
    }

    private static void assertClientsSurviveFlood(Site site, Host flooder, Settings settings, Mode mode)
            throws Exception {
        // Run the clients on platform threads. As virtual threads, they would starve the test servers' virtual threads.
        try (ExecutorService clients =
                Executors.newThreadPerTaskExecutor(Thread.ofPlatform().factory())) {
            List<Conversation> idle = open(site, IDLE);
            List<Conversation> busy = open(site, BUSY);
            List<Conversation.Seen> servers = new ArrayList<>();
            for (Conversation conversation : idle) {
                servers.add(conversation.seen());
            }
            assertThat(servers.getFirst().address().equals(Site.CLIENT_V4))
                    .as("the servers see the client's address in %s", mode)
                    .isEqualTo(mode == Mode.NAT);

            AtomicBoolean over = new AtomicBoolean();
            AtomicLong questions = new AtomicLong();
            Semaphore turns = new Semaphore(MAX_PENDING_REQUESTS, true);
            List<Future<?>> talks = busy.stream()
                    .<Future<?>>map(conversation -> clients.submit(() -> talk(conversation, turns, over, questions)))
                    .toList();
            AtomicLong tried = new AtomicLong();
            AtomicLong succeeded = new AtomicLong();
            List<Future<?>> newcomers = new ArrayList<>();
            for (int i = 0; i < NEWCOMERS; i++) {
                newcomers.add(clients.submit(() -> comeAndGo(site, over, tried, succeeded)));
            }
            SynFlood.Sent sent;
            try {
                sent = SynFlood.run(flooder, site.balancer(), "flood", Site.VIP_V4, Site.PORT, FLOOD, false);
            } finally {
                over.set(true);
            }
            for (Future<?> talk : talks) {
                talk.get();
            }
            for (Future<?> newcomer : newcomers) {
                newcomer.get();
            }

            for (int i = 0; i < IDLE; i++) {
                assertThat(idle.get(i).seen()).as("idle flow %d in %s", i, mode).isEqualTo(servers.get(i));
            }
            Proof.say(
                    "%s, tables for %,d connections: %.0f SYNs a second for %d s, %s; %d idle and %d busy flows survived (%d requests answered); %d of %d new"
                            + " connections succeeded",
                    mode,
                    settings.maxConnections(),
                    sent.syns() / (double) FLOOD.toSeconds(),
                    FLOOD.toSeconds(),
                    sent.way(),
                    IDLE,
                    BUSY,
                    questions.get(),
                    succeeded.get(),
                    tried.get());
            assertThat(tried.get()).as("attempts in %s", mode).isGreaterThan(NEWCOMERS);
            assertThat(succeeded.get()).as("new connections in %s", mode).isGreaterThanOrEqualTo((long)
                    Math.ceil(0.9 * tried.get()));
            idle.forEach(Conversation::close);
            busy.forEach(Conversation::close);
        }
    }

    /**
     * Adds a host that sends the SYN flood over its own link. If the flood shared the clients' link, it would fill the
     * queue there, and client packets would be lost before they reach Weir.
     */
    static Host flooder(Site site) {
        Host flooder = site.lab().host("flooder");
        site.lab().link(site.balancer(), "flood", flooder, "eth0").withoutOffloads();
        site.balancer().address("flood", "10.63.0.1/24");
        flooder.address("eth0", "10.63.0.2/24");
        site.balancer().route("10.64.0.0/10", "10.63.0.2");
        return flooder;
    }

    static Listen bothCables(Listen listen) {
        return new Listen(List.of("front", "flood"), listen.port(), listen.address(), listen.protocols());
    }

    static List<Conversation> open(Site site, int count) {
        return Crowd.open(count, () -> Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT));
    }

    private static Void talk(Conversation conversation, Semaphore turns, AtomicBoolean over, AtomicLong questions)
            throws IOException {
        Conversation.Seen server = conversation.seen();
        while (!over.get()) {
            turns.acquireUninterruptibly();
            try {
                assertThat(conversation.seen()).isEqualTo(server);
            } finally {
                turns.release();
            }
            questions.incrementAndGet();
        }
        return null;
    }

    private static Void comeAndGo(Site site, AtomicBoolean over, AtomicLong tried, AtomicLong succeeded) {
        while (!over.get()) {
            tried.incrementAndGet();
            try (Conversation conversation = Conversation.tcp(
                    site.client(),
                    new java.net.InetSocketAddress(0).getAddress(),
                    Site.VIP_V4,
                    Site.PORT,
                    TIMEOUT_MS)) {
                conversation.seen();
                succeeded.incrementAndGet();
            } catch (IOException failed) {
                // Ignore the failure, because the test counts only successful connections.
            }
            LockSupport.parkNanos(NEWCOMER_INTERVAL.toNanos());
        }
        return null;
    }
}
