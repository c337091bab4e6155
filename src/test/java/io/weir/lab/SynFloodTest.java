package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Listen;
import io.weir.model.Mode;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that clients can use a VIP while it receives a SYN flood at the packet generator's full rate. */
@LabTest
class SynFloodTest {

    private static final Duration FLOOD = Duration.ofSeconds(10);
    private static final int IDLE = 1000;
    private static final int BUSY = 100;
    private static final int NEWCOMERS = 32;

    /** Enough time for three SYNs, which are sent after 0, 1 and 3 seconds. */
    private static final int TIMEOUT_MS = 5_000;

    @Test
    void established_flows_survive_a_syn_flood_and_new_connections_succeed_in_nat_and_full_nat() throws Exception {
        flood(Settings.DEFAULT, Mode.NAT, Mode.FULL_NAT);
    }

    @Test
    @Tag("slow")
    void a_table_for_a_million_connections_survives_a_syn_flood() throws Exception {
        flood(Settings.DEFAULT.withMaxConnections(1_000_000), Mode.NAT);
    }

    @Test
    @Tag("slow")
    void forged_handshakes_in_dsr_mode_do_not_evict_established_connections() throws Exception {
        try (Site site = Site.twoArm(2, Frames.WHOLE)) {
            Host flooder = flooder(site);
            // The balancer is also the servers' router, so it must accept their replies, whose source is the VIP.
            site.balancer().run("sysctl -qw net.ipv4.conf.all.accept_local=1");
            for (int number = 1; number <= 2; number++) {
                site.serverHost(number).address("lo", Site.VIP_V4 + "/32");
                Backend.start(site.serverHost(number), Site.name(number), Site.PORT);
            }
            Weir weir = new Weir(site.balancer(), "weir");
            weir.run(directAndNat(site, 50, 50));
            List<Conversation> idle = new ArrayList<>(open(site, IDLE));
            idle.addAll(Crowd.open(IDLE, () -> Conversation.tcp(site.client(), Site.VIP_V6, Site.PORT)));
            List<Conversation.Seen> servers = new ArrayList<>();
            for (Conversation conversation : idle) {
                servers.add(conversation.seen());
            }
            // Change the weights to make evictions visible: an evicted connection would now hash to another target.
            assertThat(weir.reload(weir.text(directAndNat(site, 1, 99))).status())
                    .isZero();

            SynFlood.Sent sent = SynFlood.run(flooder, site.balancer(), "flood", Site.VIP_V4, Site.PORT, FLOOD, true);

            assertThat(weir.verdict("table_full")).isPositive();
            for (int i = 0; i < idle.size(); i++) {
                assertThat(idle.get(i).seen()).as("idle flow %d", i).isEqualTo(servers.get(i));
            }
            for (String vip : List.of(Site.VIP_V4, Site.VIP_V6)) {
                assertThat(Crowd.ask(BUSY, () -> Conversation.tcp(site.client(), vip, Site.PORT)).values().stream()
                                .mapToInt(count -> count)
                                .sum())
                        .isEqualTo(BUSY);
            }
            Proof.say(
                    "direct return: %,d forged SYNs and ACKs, %,d found the table full; %d flows live",
                    sent.syns(), weir.verdict("table_full"), idle.size());
            idle.forEach(Conversation::close);
        }
    }

    private static Desired directAndNat(Site site, int... weights) {
        Group direct = Site.group(
                number -> new Endpoint(site.serverV4(number).address(), Optional.empty(), Site.PORT), weights);
        return new Desired(
                List.of(
                        Site.proxy("direct", bothCables(Site.listen(Optional.of(Site.VIP_V4))), direct)
                                .with(ProxyOption.MODE, Mode.DSR),
                        Site.proxy("nat", Site.VIP_V6, Site.group(site::serverV6, weights))),
                Settings.DEFAULT.withXdpMode(XdpMode.NATIVE));
    }

    /** Floods one node in each of these modes in turn. */
    private static void flood(Settings settings, Mode... modes) throws Exception {
        try (Site site = Site.twoArm(2, Frames.WHOLE)) {
            Host flooder = flooder(site);
            Weir weir = new Weir(site.balancer(), "weir");
            Desired desired = site.desired(settings.withXdpMode(XdpMode.NATIVE), 50, 50);
            for (Mode mode : modes) {
                weir.runOrReconfigure(weir.text(new Desired(
                        desired.proxies().stream()
                                .map(proxy -> Site.proxy(proxy.name(), bothCables(proxy.listen()), proxy.defaultGroup())
                                        .with(ProxyOption.MODE, mode))
                                .toList(),
                        desired.settings())));
                assertClientsSurviveFlood(site, flooder, settings, mode);
            }
        }
    }

    private static void assertClientsSurviveFlood(Site site, Host flooder, Settings settings, Mode mode)
            throws Exception {
        // Use platform threads: busy virtual threads would starve the servers' virtual threads.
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
            List<Future<?>> talks = busy.stream()
                    .<Future<?>>map(conversation -> clients.submit(() -> talk(conversation, over, questions)))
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
                    "%s, tables for %,d connections: %.0f SYNs a second for %d s, %s; %d idle and %d busy flows live (%d questions answered); %d of %d new"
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
     * Adds a separate host and link for the flood. On the clients' link, the flood would fill the queue, and client
     * packets would be lost before they reach Weir.
     */
    private static Host flooder(Site site) {
        Host flooder = site.lab().host("flooder");
        site.lab().link(site.balancer(), "flood", flooder, "eth0").withoutOffloads();
        site.balancer().address("flood", "10.63.0.1/24");
        flooder.address("eth0", "10.63.0.2/24");
        site.balancer().route("10.64.0.0/10", "10.63.0.2");
        return flooder;
    }

    private static Listen bothCables(Listen listen) {
        return new Listen(List.of("front", "flood"), listen.port(), listen.address(), listen.protocols());
    }

    private static List<Conversation> open(Site site, int count) {
        return Crowd.open(count, () -> Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT));
    }

    private static Void talk(Conversation conversation, AtomicBoolean over, AtomicLong questions) throws IOException {
        Conversation.Seen server = conversation.seen();
        while (!over.get()) {
            assertThat(conversation.seen()).isEqualTo(server);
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
        }
        return null;
    }
}
