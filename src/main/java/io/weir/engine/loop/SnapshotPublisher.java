package io.weir.engine.loop;

import io.weir.engine.Notice;
import io.weir.engine.Notice.HealthNotice;
import io.weir.engine.RouteChange;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.CheckResults;
import io.weir.model.Feed;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Publishes snapshots, notices and changes of routes. */
record SnapshotPublisher(LatestSnapshot snapshots, Feed<Notice> notices, Feed<List<RouteChange>> routes) {

    Snapshot last() {
        return snapshots.get();
    }

    void publish(Snapshot next, CheckResults checks) {
        Snapshot last = last();
        snapshots.post(next);
        tellRoutes(last, next);
        tell(last, next, checks);
    }

    private void tellRoutes(Snapshot before, Snapshot after) {
        List<RouteChange> changes = routes.hasListeners() ? RouteChanges.between(before, after) : List.of();
        if (!changes.isEmpty()) {
            routes.tell(changes);
        }
    }

    private void tell(Snapshot before, Snapshot after, CheckResults checks) {
        if (!notices.hasListeners()) {
            return;
        }
        for (Notice notice : Notice.between(before.conditions(), after.conditions())) {
            notices.tell(
                    notice instanceof HealthNotice(var target, var status, String _)
                            ? new HealthNotice(
                                    target,
                                    status,
                                    checks.text(
                                            target,
                                            Objects.requireNonNull(
                                                    after.conditions().health().get(target))))
                            : notice);
        }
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
