// SPDX-License-Identifier: Apache-2.0
package io.weir.node.operations;

import io.weir.api.Persistence;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.Snapshot;
import io.weir.flow.persistence.PersistenceEntry;
import io.weir.flow.persistence.PersistenceTable;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.ProxyOption;
import io.weir.stats.Connections.Entry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/** Lists and clears the session persistence table. Entries of removed proxies are skipped, and expire later. */
public record StoredClients(PersistenceTable table, Supplier<Snapshot> snapshot) implements Persistence {
    @Override
    public List<Entry> list(Filter filter) {
        Map<Integer, String> groups = groups(filter);
        return select(filter, groups).stream()
                .map(entry -> new Entry(
                        groups.getOrDefault(entry.key().group(), ""),
                        entry.key().client(),
                        entry.server().orElseThrow(),
                        entry.ttl()))
                .sorted(Comparator.comparing(Entry::group)
                        .thenComparing(entry -> entry.client().address()))
                .toList();
    }

    @Override
    public int clear(Filter filter) {
        List<PersistenceEntry> entries = select(filter, groups(filter));
        table.clear(entries);
        return entries.size();
    }

    private List<PersistenceEntry> select(Filter filter, Map<Integer, String> groups) {
        List<PersistenceEntry> selected = new ArrayList<>();
        table.sweep((entry, _) -> {
            Optional<IpAddress> server = entry.server().map(Endpoint::address);
            if (groups.containsKey(entry.key().group())
                    && filter.client().map(entry.key().client()::contains).orElse(true)
                    && server.isPresent()
                    && (filter.server().isEmpty() || filter.server().equals(server))) {
                selected.add(entry);
            }
        });
        return selected;
    }

    private Map<Integer, String> groups(Filter filter) {
        List<Snapshot.ProxyStatus> proxies = filter.proxy()
                .map(name -> List.of(snapshot.get().proxy(name).orElseThrow(() -> RefusedException.unknownProxy(name))))
                .orElse(snapshot.get().proxies());
        Map<Integer, String> groups = new HashMap<>();
        for (Snapshot.ProxyStatus status : proxies) {
            String name = status.proxy().name();
            status.proxy()
                    .option(ProxyOption.STORED_PERSISTENCE)
                    .ifPresent(stored ->
                            groups.put(stored.groupNumber(name), stored.group().orElse(name)));
        }
        if (groups.isEmpty() && filter.proxy().isPresent()) {
            throw new RefusedException(
                    Reason.NOT_NOW,
                    "proxy '" + filter.proxy().get()
                            + "' stores no clients: it needs :session-persistence {:timeout-sec …}");
        }
        return groups;
    }
}
