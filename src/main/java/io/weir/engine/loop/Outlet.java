package io.weir.engine.loop;

import io.weir.engine.Notice;
import io.weir.engine.RouteChange;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Feed;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Publishes snapshots, notices and changes of routes. */
record Outlet(LatestSnapshot snapshots, Feed<Notice> notices, Feed<List<RouteChange>> routes) {

    Snapshot last() {
        return snapshots.get();
    }

    void publish(Snapshot next) {
        Snapshot last = last();
        snapshots.post(next);
        tellRoutes(last, next);
        tell(last, next);
    }

    private void tellRoutes(Snapshot before, Snapshot after) {
        List<RouteChange> changes = routes.hasListeners() ? RouteChanges.between(before, after) : List.of();
        if (!changes.isEmpty()) {
            routes.tell(changes);
        }
    }

    private void tell(Snapshot before, Snapshot after) {
        if (!notices.hasListeners()) {
            return;
        }
        Notice.between(before.conditions(), after.conditions()).forEach(notices::tell);
        Map<String, ProxyStatus> known = new HashMap<>();
        before.proxies().forEach(proxy -> known.put(proxy.proxy().name(), proxy));
        for (ProxyStatus proxy : after.proxies()) {
            ProxyStatus earlier = known.get(proxy.proxy().name());
            if (earlier != null && !proxy.hasWeightsOf(earlier)) {
                notices.tell(new Notice.WeightsNotice(proxy.proxy().name()));
            }
        }
    }
}
