package io.weir.node.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.ConnectionFilter;
import io.weir.stats.Connections.Page;
import io.weir.stats.Cursor;
import io.weir.stats.Events;
import io.weir.stats.IndexLookup;
import io.weir.stats.TrackedFlows;
import io.weir.stats.TrackedFlows.TrackedFlow;
import io.weir.stats.WalkedFlows;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ConnectionPagesTest {

    private final Map<Cursor, TrackedFlow> table = new HashMap<>();
    private final List<Runnable> idleCallbacks = new ArrayList<>();
    private int scans;

    private final TrackedFlows flows = new WalkedFlows() {
        @Override
        public void walk(Predicate<TrackedFlow> visitor) {
            scans++;
            table.values().forEach(visitor::test);
            table.values().stream().limit(3).forEach(visitor::test); // a real scan may return flows twice
        }

        @Override
        public List<TrackedFlow> find(List<Cursor> positions) {
            return positions.stream().map(table::get).filter(Objects::nonNull).toList();
        }

        @Override
        public void end(List<Flow> ended) {
            throw new AssertionError("listing must not terminate flows");
        }
    };

    private final IndexLookup names = new IndexLookup() {
        @Override
        public Optional<String> proxy(int number) {
            return Optional.of("web");
        }

        @Override
        public Optional<Endpoint> target(int index) {
            return Optional.of(Endpoint.of("10.0.0.1", 8080));
        }
    };

    private TrackedConnections pages = pages(100_000);

    private TrackedConnections pages(int readAhead) {
        return new TrackedConnections(flows, names, readAhead, idleCallbacks::add);
    }

    private static Cursor cursor(int port) {
        return new Cursor(Events.peer("192.0.2.9", port), Events.peer("192.0.2.80", 80), Protocol.TCP);
    }

    private void track(Cursor cursor, Flow.State state) {
        Flow.Peer target = Events.peer("10.0.0.1", 8080);
        Flow flow = new Flow(
                cursor.client(),
                cursor.vip(),
                target,
                cursor.protocol(),
                state,
                Duration.ZERO,
                Duration.ZERO,
                Optional.empty());
        table.put(cursor, new TrackedFlow(flow, 1, 1, false, Optional.empty()));
    }

    private void track(IntStream ports) {
        ports.forEach(port -> track(cursor(port), Flow.State.ESTABLISHED));
    }

    private Page pageAfter(int port, int limit) {
        return pages.list(ConnectionFilter.ALL, Optional.of(cursor(port)), limit);
    }

    private static List<Integer> ports(Page page) {
        return page.connections().stream()
                .map(entry -> entry.flow().client().port())
                .toList();
    }

    private List<Cursor> listAll(int limit) {
        List<Cursor> listed = new ArrayList<>();
        Optional<Cursor> next = Optional.empty();
        do {
            Page page = pages.list(ConnectionFilter.ALL, next, limit);
            page.connections().forEach(entry -> listed.add(Cursor.of(entry.flow())));
            next = page.next();
        } while (next.isPresent());
        return listed;
    }

    @Test
    void listing_two_hundred_pages_of_connections_needs_only_two_flow_table_scans() {
        track(IntStream.range(0, 20_000));

        assertThat(listAll(100)).isEqualTo(table.keySet().stream().sorted().toList());
        assertThat(scans).isEqualTo(2);
    }

    @Test
    void paging_lists_all_connections_once_and_in_order_for_any_buffer_size() {
        Seed.runCases(30, random -> {
            table.clear();
            for (int i = random.nextInt(600); i > 0; i--) {
                boolean isV6 = random.nextBoolean();
                Protocol protocol = random.nextBoolean() ? Protocol.TCP : Protocol.UDP;
                track(new Cursor(randomPeer(random, isV6), randomPeer(random, isV6), protocol), Flow.State.ESTABLISHED);
            }
            pages = pages(2 + random.nextInt(100));

            assertThat(listAll(1 + random.nextInt(200)))
                    .isEqualTo(table.keySet().stream().sorted().toList());
        });
    }

    /**
     * Returns a random address and port that expose signedness bugs in sorting. Each field is -1, 0 or 1. The value -1
     * sorts first if it is compared as signed, but last if it is compared as unsigned.
     */
    private static Flow.Peer randomPeer(RandomGenerator random, boolean isV6) {
        IpAddress address = isV6
                ? new IpAddress(IpAddress.Family.V6, random.nextLong(-1, 2), random.nextLong(-1, 2))
                : new IpAddress(IpAddress.Family.V4, 0, Integer.toUnsignedLong(random.nextInt(-1, 2)));
        return new Flow.Peer(address, random.nextInt(-1, 2) & 0xffff);
    }

    @Test
    void a_later_page_of_the_connection_list_shows_changes_made_since_the_first_page() {
        track(IntStream.rangeClosed(1, 8));
        assertThat(ports(pageAfter(0, 2))).containsExactly(1, 2);
        table.remove(cursor(3));
        table.remove(cursor(5));
        track(cursor(4), Flow.State.CLOSING);

        Page page = pageAfter(2, 2);

        assertThat(ports(page)).containsExactly(4, 6);
        assertThat(page.connections().getFirst().flow().state()).isEqualTo(Flow.State.CLOSING);
        assertThat(scans).isEqualTo(1);
    }

    @Test
    void the_connection_list_omits_flows_that_have_timed_out() {
        // Only every 25th flow is alive. Flows are read in batches of 8, so some batches have only timed-out flows.
        track(IntStream.rangeClosed(1, 100));
        table.replaceAll((cursor, flow) ->
                new TrackedFlow(flow.flow(), 1, 1, cursor.client().port() % 25 != 0, Optional.empty()));
        pages = pages(8);

        assertThat(listAll(1)).containsExactly(cursor(25), cursor(50), cursor(75), cursor(100));
    }

    @Test
    void a_second_listing_includes_newly_opened_connections() {
        track(IntStream.of(1, 2, 3, 5));
        pageAfter(1, 1);
        track(IntStream.of(4));

        assertThat(listAll(2)).containsExactly(cursor(1), cursor(2), cursor(3), cursor(4), cursor(5));
    }

    @Test
    void requesting_the_first_page_again_refreshes_the_cached_list_of_connections() {
        track(IntStream.of(1, 2, 3, 5));
        pageAfter(0, 2);
        track(IntStream.of(4));

        assertThat(ports(pageAfter(0, 2))).containsExactly(1, 2);
        assertThat(ports(pageAfter(2, 3))).containsExactly(3, 4, 5);
    }

    @Test
    void paging_through_connections_does_not_scan_the_flow_table_for_every_request() {
        track(IntStream.rangeClosed(1, 50));
        for (int port = 0; port < 50; port++) {
            assertThat(ports(pageAfter(port, 1))).containsExactly(port + 1).isEqualTo(ports(pageAfter(port, 1)));
        }
        assertThat(scans).isEqualTo(2);
    }

    @Test
    void a_paging_cursor_still_works_after_the_cached_connection_list_has_been_discarded() {
        track(IntStream.rangeClosed(1, 100));
        IntStream.of(10, 20, 30, 40, 50).forEach(port -> pageAfter(port, 1));
        assertThat(ports(pageAfter(21, 1))).containsExactly(22);
        assertThat(scans).isEqualTo(5);

        assertThat(ports(pageAfter(11, 1))).containsExactly(12);
        assertThat(scans).isEqualTo(6);

        idleCallbacks.forEach(Runnable::run);
        assertThat(ports(pageAfter(12, 1))).containsExactly(13);
        assertThat(scans).isEqualTo(7);
    }
}
