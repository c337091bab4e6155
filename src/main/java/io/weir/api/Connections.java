package io.weir.api;

import io.weir.stats.ConnectionFilter;
import io.weir.stats.Connections.Page;
import io.weir.stats.Connections.Totals;
import io.weir.stats.Cursor;
import java.util.Optional;

/**
 * The connections in the flow table. Most calls scan the whole table, which is slow if the table is large. Paging
 * reuses a scan if the next page is requested within 30 s.
 */
public interface Connections {

    default long count() {
        return count(ConnectionFilter.ALL);
    }

    default long count(ConnectionFilter filter) {
        return totals(filter).connections();
    }

    /** Counts the matching connections by state, and sums their traffic. */
    Totals totals(ConnectionFilter filter);

    /** The first page, in the order of {@link Cursor}. */
    default Page list(ConnectionFilter filter, int limit) {
        return list(filter, Optional.empty(), limit);
    }

    /**
     * Returns a page, in the order of {@link Cursor}. Connections that open or close between pages do not cause others
     * to be skipped or repeated.
     *
     * @param after the previous page's {@code next}; empty for the first page
     * @param limit the page size, at least 1
     */
    Page list(ConnectionFilter filter, Optional<Cursor> after, int limit);

    /**
     * Ends the matching connections. A client's next TCP packet gets an RST, and its next datagram opens a new
     * connection.
     *
     * @return the number of ended connections
     */
    long end(ConnectionFilter filter);
}
