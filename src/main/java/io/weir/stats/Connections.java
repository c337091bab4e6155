package io.weir.stats;

import io.weir.model.AnnotatedList;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The result types of flow table queries. */
public final class Connections {

    private Connections() {}

    /** A connection. Proxy and target are empty if they no longer exist. */
    public record Entry(Flow flow, Optional<String> proxy, Optional<Endpoint> target) {}

    /** @param next the position at which the next page starts; empty on the last page */
    public record Page(List<Entry> connections, Optional<Cursor> next) {
        public Page {
            connections = AnnotatedList.copyOf(connections);
        }

        /** @param sources each connection's source address after NAT, in the order of {@code connections} */
        public static Page of(
                List<Entry> connections, List<Optional<TranslatedSource>> sources, Optional<Cursor> next) {
            return new Page(AnnotatedList.of(connections, List.copyOf(sources), List.of()), next);
        }

        /** The translated source of the connection at this index; empty if the target sees the client's address. */
        public Optional<TranslatedSource> source(int index) {
            List<Optional<TranslatedSource>> sources = AnnotatedList.note(connections, List.of());
            return sources.isEmpty() ? Optional.empty() : sources.get(index);
        }
    }

    /**
     * @param byState the number of connections in each state, omitting states without connections
     * @param traffic the summed traffic of the connections; zero unless statistics are enabled
     */
    public record Totals(long connections, Map<Flow.State, Long> byState, Flow.Totals traffic) {
        public Totals {
            byState = Map.copyOf(byState);
        }
    }
}
