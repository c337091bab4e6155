// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.api.Persistence;
import io.weir.model.IpAddress;
import java.util.List;
import java.util.Optional;

/** HTTP routes for the session persistence table, which maps clients to servers. */
public record PersistenceRoutes(ManagedNode node) {
    private static final int DEFAULT_LIMIT = 1000;
    private static final int MAX_LIMIT = 100_000;

    /** @param expiresSec seconds until the entry expires; the client's connections extend this time */
    public record StoredClientView(String group, String client, String server, long expiresSec) {

        static StoredClientView of(Persistence.Entry entry) {
            long expiresSec = entry.left().toSeconds();
            return new StoredClientView(
                    entry.group(), entry.client().toString(), entry.server().toString(), expiresSec);
        }
    }

    /** @param count the number of matching entries, including those beyond the limit */
    public record StoredClientsView(int count, List<StoredClientView> clients) {}

    public record ClearedView(int cleared) {}

    List<Route> routes() {
        return List.of(
                filtered(Route.get("persistence", "List stored clients and their servers"))
                        .needs(Route.Access.CLIENTS)
                        .query("limit", "1 to " + MAX_LIMIT + "; default " + DEFAULT_LIMIT, int.class)
                        .returns(StoredClientsView.class, this::list),
                filtered(Route.delete("persistence", "Clear stored clients on all nodes; open connections continue"))
                        .query("all", "must be true if no filter is given", boolean.class)
                        .returns(ClearedView.class, this::clear));
    }

    private static Route filtered(Route route) {
        return route.query("proxy", "filter by this proxy's persistence group")
                .query("client", "filter by client address")
                .query("server", "filter by server address");
    }

    private StoredClientsView list(Request request) {
        int limit = request.intQuery("limit", 1, MAX_LIMIT).orElse(DEFAULT_LIMIT);
        Persistence.Filter filter = filter(request);
        request.reserve().forAllTargets();
        List<Persistence.Entry> entries = node.persistence().list(filter);
        return new StoredClientsView(
                entries.size(),
                entries.stream().limit(limit).map(StoredClientView::of).toList());
    }

    private ClearedView clear(Request request) {
        Persistence.Filter filter = filter(request);
        if (filter.equals(Persistence.Filter.ALL) != request.flag("all")) {
            throw HttpError.invalid("?all", "give either a proxy, client or server filter, or all=true");
        }
        return new ClearedView(node.persistence().clear(filter));
    }

    private static Persistence.Filter filter(Request request) {
        return new Persistence.Filter(request.query("proxy"), address(request, "client"), address(request, "server"));
    }

    private static Optional<IpAddress> address(Request request, String name) {
        try {
            return request.query(name).map(IpAddress::parse);
        } catch (IllegalArgumentException invalid) {
            throw HttpError.invalid("?" + name, invalid.getMessage() + "; write an address without a port");
        }
    }
}
