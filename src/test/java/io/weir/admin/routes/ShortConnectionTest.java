// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.routes.ConnectionRoutes.CompactPageView;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.admin.views.ApiJson;
import io.weir.cli.ConnectionParser;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import io.weir.stats.Connections.Entry;
import io.weir.stats.Connections.Page;
import io.weir.stats.Events;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.platform.commons.support.ReflectionSupport;

class ShortConnectionTest {

    /** The number of fields, such as the VIP, that a {@link ShortConnection} shares with an earlier connection. */
    private static final int SHARED_FIELD_COUNT = 8;

    private static <T> Optional<T> ifSet(int bits, int bit, T value) {
        return (bits >> bit & 1) == 0 ? Optional.empty() : Optional.of(value);
    }

    private static Entry entry(int bits) {
        Flow flow = new Flow(
                Events.peer("198.51.100.1", bits),
                Events.peer("192.0.2.1", ifSet(bits, 0, 81).orElse(80)),
                Events.peer("10.0.0.1", ifSet(bits, 1, 8081).orElse(8080)),
                ifSet(bits, 2, Protocol.UDP).orElse(Protocol.TCP),
                ifSet(bits, 3, Flow.State.CLOSING).orElse(Flow.State.ESTABLISHED),
                Duration.ofSeconds(bits),
                Duration.ofSeconds(2L * bits),
                ifSet(bits, SHARED_FIELD_COUNT, new Flow.Totals(bits, 2L * bits, 3L * bits, (long) bits << 32)),
                ifSet(bits, 4, new Flow.Splice(bits, 1)),
                ifSet(bits, 5, "*.example.com"));
        return new Entry(flow, ifSet(bits, 6, "web"), ifSet(bits, 7, Endpoint.withoutPort("10.0.0.1")));
    }

    @Test
    void the_compact_connection_list_survives_a_round_trip_for_every_combination_of_fields() throws IOException {
        // Build one connection for each combination of optional fields, using a bit mask.
        //
        // In descending order, each connection lacks a field that its predecessor has. This catches a decoder that
        // keeps stale values.
        List<Integer> combinations =
                IntStream.range(0, 8 << SHARED_FIELD_COUNT).boxed().toList().reversed();
        Page page = Page.of(
                combinations.stream().map(ShortConnectionTest::entry).toList(),
                combinations.stream()
                        .map(bits -> ifSet(
                                bits,
                                SHARED_FIELD_COUNT + 1,
                                new TranslatedSource(Events.peer("10.0.0.9", bits), false)))
                        .toList(),
                Optional.empty());
        List<ConnectionView> expected = IntStream.range(0, combinations.size())
                .mapToObj(i -> ConnectionRoutes.view(page.connections().get(i), page.source(i)))
                .toList();

        // This fails if someone adds a field to ConnectionView without covering it in the test data.
        for (RecordComponent field : ConnectionView.class.getRecordComponents()) {
            assertThat(expected.stream()
                            .map(view -> ReflectionSupport.invokeMethod(field.getAccessor(), view))
                            .distinct())
                    .as("the values of " + field.getName())
                    .hasSizeGreaterThan(1);
        }

        List<Record> compact = ShortConnection.compact(page);

        assertThat(compact).filteredOn(ConnectionView.class::isInstance).hasSize(1 << SHARED_FIELD_COUNT);
        assertThat(ConnectionParser.page(ApiJson.bytes(new CompactPageView(compact, Optional.empty()))))
                .isEqualTo(expected);
    }
}
