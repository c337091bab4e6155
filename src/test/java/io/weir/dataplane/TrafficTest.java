package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.api.Connections;
import io.weir.dataplane.maps.Counters;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings.XdpMode;
import io.weir.model.Subscription;
import io.weir.node.operations.TrackedConnections;
import io.weir.stats.ConnectionFilter;
import io.weir.stats.DataPathCounts;
import io.weir.stats.EventSource;
import io.weir.stats.FlowEvent;
import io.weir.stats.FlowEvent.Closed;
import io.weir.stats.FlowEvent.Ending;
import io.weir.stats.FlowEvent.Opened;
import io.weir.stats.FlowStream;
import io.weir.stats.IndexLookup;
import io.weir.stats.RawEvent;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.net.ServerSocket;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Connections between real TCP stacks through the data path. All tests share one loaded data path. */
@LabTest
class TrafficTest {

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private static TrafficLab lab;
    private static KernelDataplane dataplane;

    @BeforeAll
    static void load() throws Exception {
        lab = new TrafficLab("tr");
        dataplane = lab.inNamespace("lb", () -> TrafficLab.reopen(lab.settings()));
    }

    @AfterEach
    void reset() throws Exception {
        TrafficLab.await(() -> ConfirmedFlows.of(dataplane).isEmpty());
        lab.reset(dataplane);
        try (EventSource events = dataplane.events()) {
            events.read(_ -> {}, 1000);
        }
    }

    @AfterAll
    static void cleanUp() throws Exception {
        if (dataplane != null) {
            dataplane.close();
        }
        lab.tearDown();
    }

    @ParameterizedTest
    @CsvSource({
        "TC, 10.0.1.1, 10.0.2.2",
        "TC, 2001:db8:1::1, 2001:db8:2::2",
        "NATIVE, 10.0.1.1, 10.0.2.2",
        "NATIVE, 2001:db8:1::1, 2001:db8:2::2",
        "GENERIC, 10.0.1.1, 10.0.2.2"
    })
    void the_data_path_tracks_a_connection_until_it_is_closed_or_deleted(XdpMode mode, String vip, String target)
            throws Exception {
        lab.inNamespace("lb", () -> TrafficLab.configure(dataplane, mode, vip, target));
        try (ServerSocket server = lab.listen(target)) {
            assertFirstConnectionIsTrackedUntilItCloses(server, vip, target);
            assertDeletedConnectionsAreNoLongerCountedOrListed(server, vip, target);
        }
    }

    private void assertFirstConnectionIsTrackedUntilItCloses(ServerSocket server, String vip, String target)
            throws Exception {
        // Flows that earlier tests deleted still occupy the flow table. Add them to the expected table usage below.
        long deletedFlows = dataplane.counters().expiry().flows();
        try (FlowStream stream =
                new FlowStream(dataplane.events(), indexLookup(target), event -> {}, Optional.empty())) {
            try (TrafficLab.Connection connection = lab.new Connection(server, vip)) {
                connection.exchange(42);
                Flow flow = ConfirmedFlows.of(dataplane).getFirst();
                assertThat(ConfirmedFlows.of(dataplane)).hasSize(1);
                assertThat(flow.client().port()).isEqualTo(connection.clientPort());
                assertThat(flow.vip()).isEqualTo(new Flow.Peer(IpAddress.parse(vip), 80));
                assertThat(flow.target()).isEqualTo(new Flow.Peer(IpAddress.parse(target), 8080));
                assertThat(flow.protocol()).isEqualTo(Protocol.TCP);
                assertThat(flow.state()).isEqualTo(Flow.State.ESTABLISHED);
                assertThat(flow.totals().orElseThrow().packetsToTarget()).isPositive();
                assertThat(flow.idle()).isLessThan(Duration.ofSeconds(60));
                Counters.TargetCounts counts = dataplane.counters().target(1);
                assertThat(counts.open()).isEqualTo(1).isEqualTo(dataplane.flowsOn(1));
                assertThat(counts.tally().syns()).isEqualTo(1);
                assertThat(counts.tally().handshakes()).isEqualTo(1);
                assertThat(counts.packetsToTarget()).isGreaterThanOrEqualTo(3);
                assertThat(dataplane.counters().connections())
                        .isEqualTo(Map.of(new DataPathCounts.Place(1, 1), new DataPathCounts.Connections(1, 1)));
                assertThat(dataplane.counters().tables().get("flows"))
                        .isEqualTo(new DataPathCounts.Table(2 * deletedFlows + 2, 2000));
            }
            TrafficLab.await(() ->
                    dataplane.flowsOn(1) == 0 && ConfirmedFlows.of(dataplane).isEmpty());
            Subscription<FlowEvent> events = stream.subscribe(10);
            stream.start(); // reads the events that have been waiting in the ring buffer
            Opened opened = (Opened) events.next(TIMEOUT).orElseThrow();
            Closed closed = (Closed) events.next(TIMEOUT).orElseThrow();
            assertThat(closed.connection()).isEqualTo(opened.connection());
            assertThat(closed.connection().vip()).isEqualTo(new Flow.Peer(IpAddress.parse(vip), 80));
            assertThat(closed.connection().proxy()).contains("proxy 1");
            assertThat(closed.connection().target()).contains(Endpoint.of(target, 8080));
            assertThat(closed.ending()).isEqualTo(Ending.FIN);
            assertThat(closed.totals().bytesToClient()).isPositive();
            assertThat(closed.time()).isBetween(opened.time(), Instant.now());
            assertThat(dataplane.counters().eventsLost()).isZero();
        }
    }

    private void assertDeletedConnectionsAreNoLongerCountedOrListed(ServerSocket server, String vip, String target)
            throws Exception {
        try (EventSource events = dataplane.events();
                TrafficLab.Connection toDelete = lab.new Connection(server, vip);
                TrafficLab.Connection kept = lab.new Connection(server, vip)) {
            toDelete.exchange(1);
            kept.exchange(2);
            Connections connections = new TrackedConnections(dataplane, indexLookup(target));
            List<Flow> flows = ConfirmedFlows.of(dataplane);
            assertThat(flows).hasSize(2);
            dataplane.end(flows.stream()
                    .filter(flow -> flow.client().port() == toDelete.clientPort())
                    .toList());
            assertThat(connections
                            .list(ConnectionFilter.ALL, Optional.empty(), 10)
                            .connections())
                    .singleElement()
                    .satisfies(entry -> assertThat(entry.flow().client().port()).isEqualTo(kept.clientPort()))
                    .satisfies(entry -> assertThat(entry.target()).contains(Endpoint.of(target, 8080)));
            assertThat(dataplane.counters().active(1)).isEqualTo(1);
            kept.exchange(3);
            assertThat(connections.end(ConnectionFilter.ALL)).isEqualTo(1);
            assertThat(dataplane.counters().active(1)).isZero();
            assertThat(connections.totals(ConnectionFilter.ALL).connections()).isZero();
            assertThat(endReasons(events)).containsExactly(Ending.DELETED, Ending.DELETED);
        }
    }

    @Test
    void a_new_connection_wakes_a_thread_that_waits_for_flow_events() throws Exception {
        lab.inNamespace("lb", () -> TrafficLab.configure(dataplane, XdpMode.TC, "10.0.1.1", "10.0.2.2"));
        try (ServerSocket server = lab.listen("10.0.2.2");
                EventSource events = dataplane.events()) {
            Thread reader = startWaitingReader(events);
            try (TrafficLab.Connection connection = lab.new Connection(server, "10.0.1.1")) {
                connection.exchange(1);
                assertThat(reader.join(TIMEOUT)).isTrue();
                assertThat(events.read(_ -> {}, 1)).isEqualTo(1);
            }
        }
    }

    /** Starts a thread that waits for an event. First discards old events, because they would end the wait at once. */
    private static Thread startWaitingReader(EventSource events) {
        while (true) {
            events.read(_ -> {}, Integer.MAX_VALUE);
            Thread reader = Thread.ofPlatform().daemon().start(() -> events.await(Integer.MAX_VALUE));
            TrafficLab.await(() -> isInNativeCallOrHasEnded(reader));
            if (reader.isAlive()) {
                return reader;
            }
        }
    }

    private static boolean isInNativeCallOrHasEnded(Thread thread) {
        ThreadInfo info = ManagementFactory.getThreadMXBean().getThreadInfo(thread.threadId());
        return info == null || info.isInNative();
    }

    private static List<Ending> endReasons(EventSource events) {
        List<Ending> reasons = new ArrayList<>();
        events.read(
                event -> {
                    if (event.change() instanceof RawEvent.End end) {
                        reasons.add(end.ending());
                    }
                },
                1000);
        return reasons;
    }

    @Test
    void connection_survives_changes_of_the_xdp_mode() throws Exception {
        lab.inNamespace("lb", () -> TrafficLab.configure(dataplane, XdpMode.GENERIC, "10.0.1.1", "10.0.2.2"));
        try (ServerSocket server = lab.listen("10.0.2.2");
                TrafficLab.Connection connection = lab.new Connection(server, "10.0.1.1")) {
            AtomicBoolean stop = new AtomicBoolean();
            // Keep sending while the XDP mode changes. This detects any moment without an attached BPF program, because
            // the host's TCP stack would then receive a packet and reset the connection.
            CompletableFuture<Integer> traffic = CompletableFuture.supplyAsync(() -> exchangeUntil(stop, connection));
            TrafficLab.await(() -> dataplane.counters().target(1).packetsToTarget() > 10);
            int frontIfindex =
                    lab.inNamespace("lb", () -> NetworkInterfaces.index("front").orElseThrow());
            for (int change = 0; change < 10; change++) {
                XdpMode mode = change % 2 == 0 ? XdpMode.NATIVE : XdpMode.GENERIC;
                lab.inNamespace("lb", () -> {
                    dataplane.apply(new Write.Attach("front", new Image.Hook(frontIfindex, mode)));
                    assertThat(dataplane.read().hooks()).containsEntry("front", new Image.Hook(frontIfindex, mode));
                    return mode;
                });
            }
            stop.set(true);
            assertThat(traffic.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isPositive();
        }
    }

    private static int exchangeUntil(AtomicBoolean stop, TrafficLab.Connection connection) {
        try {
            int exchanges = 0;
            for (; !stop.get(); exchanges++) {
                connection.exchange(exchanges % 100);
            }
            return exchanges;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static IndexLookup indexLookup(String target) {
        return new IndexLookup() {
            @Override
            public Optional<String> proxy(int number) {
                return Optional.of("proxy " + number);
            }

            @Override
            public Optional<Endpoint> target(int index) {
                return index == 1 ? Optional.of(Endpoint.of(target, 8080)) : Optional.empty();
            }
        };
    }
}
