package io.weir.api;

import io.weir.stats.ConnectionFilter;
import io.weir.stats.Connections.Page;
import io.weir.stats.Connections.Totals;
import io.weir.stats.Cursor;
import java.util.Optional;

/**
 * The connections in the flow table. A call walks the whole table, which takes time if it is large. Only the pages of a list share
 * their walks, as long as each is asked for within 30 s of the one before.
 */
public interface Connections {

    /** The number of all connections. */
    default long count() {
        return count(ConnectionFilter.ALL);
    }

    /** The number of connections that match. */
    default long count(ConnectionFilter filter) {
        return totals(filter).connections();
    }

    /** The connections that match, by state, and their traffic. */
    Totals totals(ConnectionFilter filter);

    /** The first page, in the order of {@link Cursor}. */
    default Page list(ConnectionFilter filter, int limit) {
        return list(filter, Optional.empty(), limit);
    }

    /**
     * A page, in the order of {@link Cursor}. Connections that begin or end meanwhile do not make others be missed or repeated.
     *
     * @param after the {@code next} of the page before; empty: from the beginning
     * @param limit size of the page, at least 1
     */
    Page list(ConnectionFilter filter, Optional<Cursor> after, int limit);

    /**
     * Ends connections. The next TCP packet of a client is answered by an RST. Datagrams that a client sends later are a new
     * connection.
     *
     * @return the number of ended connections
     */
    long end(ConnectionFilter filter);
}
