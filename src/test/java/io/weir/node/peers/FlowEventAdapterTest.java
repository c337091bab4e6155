package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.CloseFlags;
import io.weir.flow.FlowListener;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.FlowEvent;
import io.weir.stats.FlowEvent.Connection;
import io.weir.stats.RawEvent;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class FlowEventAdapterTest {

    private static final Flow.Peer CLIENT = new Flow.Peer(IpAddress.parse("fe80::9"), 4711);
    private static final Flow.Peer VIP = new Flow.Peer(IpAddress.parse("2001:db8::80"), 80);

    private final List<FlowRecord> opened = new ArrayList<>();
    private final List<FlowRecord> changed = new ArrayList<>();
    private final List<FlowRecord> closed = new ArrayList<>();
    private final FlowEventAdapter adapter = new FlowEventAdapter(new Recorder());

    private final class Recorder implements FlowListener {
        @Override
        public void opened(FlowRecord flow, long nanos) {
            opened.add(flow);
        }

        @Override
        public void closeFlagsChanged(FlowRecord flow, long nanos) {
            changed.add(flow);
        }

        @Override
        public void closed(FlowRecord flow, long nanos) {
            closed.add(flow);
        }
    }

    private static Connection connectionTo(Optional<Endpoint> target) {
        return new Connection(Protocol.TCP, CLIENT, VIP, Optional.of("web"), target);
    }

    private static FlowEvent closedEvent(Connection connection) {
        return new FlowEvent.Closed(
                Instant.EPOCH, connection, Duration.ofSeconds(3), new Flow.Totals(0, 0, 0, 0), FlowEvent.Ending.FIN);
    }

    /**
     * The flow table stores addresses without their IPv6 zone (the "%eth0" in fe80::2%eth0). Flow events must omit the
     * zone too, or replication would treat one flow as two.
     */
    @Test
    void a_flow_is_replicated_without_the_ipv6_zone_of_its_target() {
        Connection connection = connectionTo(Optional.of(Endpoint.of("fe80::2%eth0", 8080)));
        adapter.onEvent(new FlowEvent.Opened(Instant.EPOCH, connection, Optional.empty()), rawEvent(1));
        adapter.onEvent(closedEvent(connection), rawEvent(2));
        assertThat(opened).singleElement().satisfies(flow -> {
            assertThat(flow.target()).isEqualTo(Endpoint.of("fe80::2", 8080));
            assertThat(flow.client()).isEqualTo(CLIENT);
            assertThat(flow.vip()).isEqualTo(VIP);
            assertThat(flow.proxy()).isEqualTo("web");
        });
        assertThat(closed).extracting(FlowRecord::target).containsExactly(Endpoint.of("fe80::2", 8080));
    }

    @Test
    void a_flow_of_a_loopback_client_is_not_replicated() {
        Flow.Peer client = new Flow.Peer(IpAddress.parse("127.0.0.1"), 4711);
        Connection connection = new Connection(
                Protocol.TCP,
                client,
                new Flow.Peer(client.address(), 80),
                Optional.of("web"),
                Optional.of(Endpoint.of("10.0.0.1", 8080)));
        adapter.onEvent(new FlowEvent.Opened(Instant.EPOCH, connection, Optional.empty()), rawEvent(1));
        adapter.onEvent(closedEvent(connection), rawEvent(2));
        assertThat(opened).isEmpty();
        assertThat(closed).isEmpty();
    }

    /** Peers need the flow's age to tell which of two connections with the same 5-tuple is newer. */
    @Test
    void a_flow_is_replicated_with_its_original_age_after_a_failover() {
        Connection connection = connectionTo(Optional.of(Endpoint.of("fe80::2", 8080)));
        adapter.onEvent(
                new FlowEvent.Opened(Instant.EPOCH, connection, Optional.empty(), true, Duration.ofMinutes(7)),
                rawEvent(1));
        assertThat(opened).extracting(FlowRecord::age).containsExactly(Duration.ofMinutes(7));
    }

    /** Removing a proxy does not close its connections, so their flows must still be replicated. */
    @Test
    void a_flow_of_a_removed_proxy_is_replicated_with_an_empty_proxy_name() {
        Connection connection =
                new Connection(Protocol.TCP, CLIENT, VIP, Optional.empty(), Optional.of(Endpoint.of("10.0.0.1", 8080)));
        adapter.onEvent(closedEvent(connection), rawEvent(1));
        assertThat(closed).extracting(FlowRecord::proxy).containsExactly("");
    }

    @Test
    void a_flow_event_is_skipped_if_the_target_is_unknown() {
        adapter.onEvent(
                new FlowEvent.Opened(Instant.EPOCH, connectionTo(Optional.empty()), Optional.empty()), rawEvent(1));
        assertThat(opened).isEmpty();
    }

    @Test
    void replication_includes_the_syn_proxy_state() {
        Optional<Flow.Splice> splice = Optional.of(new Flow.Splice(-7, 8));
        Connection connection = new Connection(
                Protocol.TCP, CLIENT, VIP, Optional.of("web"), Optional.of(Endpoint.of("fe80::2", 8080)), splice);
        adapter.onEvent(new FlowEvent.Opened(Instant.EPOCH, connection, Optional.empty()), rawEvent(1));
        assertThat(opened).extracting(FlowRecord::splice).containsExactly(splice);
    }

    @Test
    void a_timeout_event_includes_the_idle_time() {
        Connection connection = connectionTo(Optional.of(Endpoint.of("10.0.0.1", 8080)));
        Duration idle = Duration.ofSeconds(61);
        adapter.onEvent(
                closedEvent(connection),
                rawEvent(
                        1,
                        new RawEvent.End(
                                Duration.ZERO, idle, new Flow.Totals(0, 0, 0, 0), FlowEvent.Ending.TIMEOUT, true)));
        assertThat(closed).singleElement().satisfies(flow -> {
            assertThat(flow.closeFlags()).isEqualTo(new CloseFlags(CloseFlags.DELETED));
            assertThat(flow.idle()).isEqualTo(idle);
        });
    }

    /** Returns a dummy data path event with the given time. */
    private static RawEvent rawEvent(long nanos) {
        return rawEvent(nanos, new RawEvent.Opening(Optional.empty(), false, Duration.ZERO));
    }

    private static RawEvent rawEvent(long nanos, RawEvent.Change change) {
        Flow.Peer dummyPeer = new Flow.Peer(IpAddress.parse("192.0.2.1"), 1);
        return new RawEvent(
                nanos,
                Protocol.TCP,
                dummyPeer,
                dummyPeer,
                0,
                0,
                Optional.empty(),
                change,
                Optional.empty(),
                Optional.empty());
    }
}
