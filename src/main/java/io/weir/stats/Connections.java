package io.weir.stats;

import io.weir.model.AnnotatedList;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Data from the flow table: pages of connections, and totals. */
public final class Connections {

    private Connections() {}

    /** A connection. Proxy and target are empty if they no longer exist. */
    public record Entry(Flow flow, Optional<String> proxy, Optional<Endpoint> target) {}

    /** @param next start of the next page; empty on the last one */
    public record Page(List<Entry> connections, Optional<Cursor> next) {
        public Page {
            connections = AnnotatedList.copyOf(connections);
        }

        /** @param sources the translated source of each connection, in the same order */
        public static Page of(
                List<Entry> connections, List<Optional<TranslatedSource>> sources, Optional<Cursor> next) {
            return new Page(AnnotatedList.of(connections, List.copyOf(sources), List.of()), next);
        }

        /** The source that the target sees for the connection at this index; empty if it sees the client's address. */
        public Optional<TranslatedSource> source(int index) {
            List<Optional<TranslatedSource>> sources = AnnotatedList.note(connections, List.of());
            return sources.isEmpty() ? Optional.empty() : sources.get(index);
        }
    }

    /**
     * @param byState number of connections in each state; states without any are left out
     * @param traffic of all these connections; zeros unless totals are kept
     */
    public record Totals(long connections, Map<Flow.State, Long> byState, Flow.Totals traffic) {
        public Totals {
            byState = Map.copyOf(byState);
        }
    }
}
