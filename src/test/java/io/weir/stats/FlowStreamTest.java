package io.weir.stats;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.AccessLog;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Subscription;
import io.weir.stats.FlowEvent.Closed;
import io.weir.testing.FakeFailures;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FlowStreamTest {

    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    static final IndexLookup NAMES = new IndexLookup() {
        @Override
        public Optional<String> proxy(int number) {
            return number == 3 ? Optional.of("web") : Optional.empty();
        }

        @Override
        public Optional<Endpoint> target(int index) {
            return index == 4 ? Optional.of(Events.TARGET) : Optional.empty();
        }
    };

    private final Queue<RawEvent> ring = new ConcurrentLinkedQueue<>();
    private final AtomicInteger closeCalls = new AtomicInteger();

    private final EventSource source = new EventSource() {
        @Override
        public int read(Consumer<RawEvent> consumer, int limit) {
            int count = 0;
            for (RawEvent event = ring.poll(); event != null; event = ring.poll()) {
                count++;
                consumer.accept(event);
            }
            return count;
        }

        @Override
        public void close() {
            closeCalls.incrementAndGet();
        }
    };

    @Test
    void an_event_that_is_read_during_shutdown_reaches_the_access_log(@TempDir Path directory) {
        CompletableFuture<Boolean> isReading = new CompletableFuture<>();
        CompletableFuture<RawEvent> lastEvent = new CompletableFuture<>();
        EventSource slowSource = new EventSource() {
            @Override
            public int read(Consumer<RawEvent> consumer, int limit) {
                isReading.complete(true);
                consumer.accept(lastEvent.join());
                return 1;
            }

            @Override
            public void cancelAwait() {
                lastEvent.complete(Events.raw(4711));
            }

            @Override
            public void close() {}
        };
        Path log = directory.resolve("access.log");
        try (FailureLog failures = new FailureLog(new FakeFailures());
                FlowStatistics statistics = new FlowStatistics(slowSource, NAMES, failures, Optional.empty())) {
            statistics.configureAccessLog(new AccessLog(true, AccessLog.Format.JSON, log, 1, 1, 10));
            statistics.start();
            assertThat(isReading).succeedsWithin(TIMEOUT);
        }
        assertThat(log).content().contains(":4711");
    }

    @Test
    void the_timestamp_of_a_close_event_is_the_time_of_the_last_packet() throws Exception {
        try (FlowStream stream = new FlowStream(source, NAMES, event -> {}, Optional.empty()).start()) {
            Subscription<FlowEvent> subscription = stream.subscribe(10);
            Instant before = Instant.now();
            ring.add(Events.raw(4711));
            Closed event = (Closed) subscription.next(TIMEOUT).orElseThrow();
            assertThat(event.connection()).isEqualTo(Events.connection(4711));
            assertThat(event.time())
                    .isBetween(before.minusSeconds(11), Instant.now().minusSeconds(9));
        }
        assertThat(closeCalls).hasValue(1);
    }

    @Test
    void a_flow_event_includes_the_sequence_number_offsets_of_an_sni_connection() throws Exception {
        try (FlowStream stream = new FlowStream(source, NAMES, event -> {}, Optional.empty()).start()) {
            Subscription<FlowEvent> subscription = stream.subscribe(10);
            RawEvent plain = Events.raw(4711);
            Optional<Flow.Splice> splice = Optional.of(new Flow.Splice(-7, 8));
            ring.add(new RawEvent(
                    plain.nanos(),
                    plain.protocol(),
                    plain.client(),
                    plain.vip(),
                    3,
                    4,
                    splice,
                    plain.change(),
                    Optional.empty(),
                    Optional.empty()));
            assertThat(subscription.next(TIMEOUT).orElseThrow().connection().splice())
                    .isEqualTo(splice);
        }
    }

    @Test
    void a_slow_subscriber_loses_events_without_delaying_others() throws Exception {
        try (FlowStream stream = new FlowStream(source, NAMES, event -> {}, Optional.empty()).start()) {
            Subscription<FlowEvent> slow = stream.subscribe(2);
            Subscription<FlowEvent> quick = stream.subscribe(1000);
            Subscription<Sourced<Closed>> closeEvents = stream.subscribeToCloses(1000);
            for (int port = 1; port <= 100; port++) {
                ring.add(Events.raw(port));
            }
            ring.add(Events.opening(101));
            for (int port = 1; port <= 101; port++) {
                assertThat(quick.next(TIMEOUT).orElseThrow().connection()).isEqualTo(Events.connection(port));
            }
            assertThat(slow.take(1000))
                    .extracting(event -> event.connection().client().port())
                    .containsExactly(1, 2);
            assertThat(slow.lost()).isEqualTo(99);
            assertThat(quick.lost()).isZero();
            assertThat(closeEvents.take(1000)).hasSize(100);
            assertThat(closeEvents.lost()).isZero();
        }
    }

    @Test
    void a_subscriber_still_gets_events_when_other_consumers_throw_or_unsubscribe() throws Exception {
        Consumer<FlowEvent> broken = event -> {
            throw new IllegalStateException("broken");
        };
        try (FlowStream stream = new FlowStream(source, NAMES, broken, Optional.empty()).start()) {
            Subscription<FlowEvent> cancelled = stream.subscribe(10);
            Subscription<FlowEvent> other = stream.subscribe(10);
            cancelled.close();
            ring.add(Events.raw(1));
            ring.add(Events.raw(2));
            assertThat(other.next(TIMEOUT)).isPresent();
            assertThat(other.next(TIMEOUT)).isPresent();
            assertThat(cancelled.take(10)).isEmpty();
            assertThat(cancelled.lost()).isZero();
        }
    }
}
