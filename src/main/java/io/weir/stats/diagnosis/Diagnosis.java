// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.engine.GroupName;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.Plural;
import io.weir.model.Protocol;
import io.weir.model.ProxyOption;
import io.weir.stats.ConnectionFilter;
import io.weir.stats.DataPathCounts;
import io.weir.stats.FailedConnection;
import io.weir.stats.Failure;
import io.weir.stats.FailureCount;
import io.weir.stats.FailureLog;
import io.weir.stats.Reason;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;

/** Helps an operator find out why a client cannot connect. */
public record Diagnosis(
        Supplier<Snapshot> snapshots, Inspection inspection, FailureLog failures, DataPathCounts counts) {

    private static final Duration RECENT = Duration.ofMinutes(5);
    private static final String SEE_EXPLAIN = " ('weir explain' shows the address)";

    public List<FailureCount> failureCounts() {
        return FailureCount.of(counts, snapshots.get());
    }

    public String describe(FailedConnection failed) {
        return describe(failed, SEE_EXPLAIN);
    }

    private String describe(FailedConnection failed, String sourceHint) {
        return failed.detail()
                .filter(_ -> failed.failure() == Failure.NO_TARGET)
                .filter(reason -> reason != Reason.NO_TARGET)
                .map(Explainer::describeRefusal)
                .orElseGet(() -> describe(failed.failure(), failed.proxy(), sourceHint));
    }

    public String describe(Failure failure, Optional<String> proxy) {
        return describe(failure, proxy, SEE_EXPLAIN);
    }

    /** @param sourceHint tells the operator how to find the NAT source address; used only in full NAT mode */
    private String describe(Failure failure, Optional<String> proxy, String sourceHint) {
        if (failure != Failure.UNANSWERED) {
            return failure.meaning();
        }
        return proxy.flatMap(snapshots.get()::proxy)
                .map(status -> switch (status.proxy().option(ProxyOption.MODE)) {
                    case NAT ->
                        "no reply: the server has no route back through this host ('ip route get CLIENT' there), or is down";
                    case DSR ->
                        "the handshake did not complete: the server lacks the VIP or its tunnel ('weir backend' prints what it needs), or is down";
                    case FULL_NAT ->
                        "no reply: the server is down, or it blocks or has no route to Weir's source address"
                                + sourceHint;
                })
                .orElse(failure.meaning());
    }

    private List<String> recentFailures(ExplainQuery query) {
        Instant since = Instant.now().minus(RECENT);
        Optional<Cidr> client = Optional.of(Cidr.of(query.client()));
        Optional<Protocol> protocol = Optional.of(query.protocol());
        var filter = new ConnectionFilter(Optional.empty(), Optional.empty(), client, protocol, Optional.empty());
        Map<String, Long> byMessage = new LinkedHashMap<>();
        for (FailedConnection failed : failures.latest(filter, 100)) {
            if (failed.vip().equals(query.vip()) && failed.time().isAfter(since)) {
                String target = failed.target().map(peer -> " at " + peer).orElse("");
                byMessage.merge(failed.failure().text() + target + ": " + describe(failed, ""), 1L, Long::sum);
            }
        }
        return byMessage.entrySet().stream()
                .map(group -> Plural.of(group.getValue(), "connection") + " of this client " + group.getKey())
                .toList();
    }

    /**
     * @param nameOf returns a peer's display name
     * @param steering describes how a running rebalance affects a target; empty if it does not
     */
    public Explanation explain(
            ExplainQuery query,
            Function<NodeId, String> nameOf,
            BiFunction<GroupName, Endpoint, Optional<String>> steering) {
        Snapshot snapshot = snapshots.get();
        int routeInterface = inspection.interfaceTo(query.client()).orElse(0);
        // Guess the client's ingress interface by assuming symmetric routing.
        List<HookStatus> hooks = snapshot.hooks().stream()
                .filter(hook -> hook.attached().isPresent())
                .sorted(Comparator.comparing((HookStatus hook) -> hook.index() != routeInterface)
                        .thenComparing(hook -> !hook.purposes().contains(Snapshot.Purpose.LISTEN)))
                .toList();
        if (hooks.isEmpty()) {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW,
                    "the data path is attached to no interface, so no client is served; see 'weir status'");
        }
        HookStatus hook = hooks.getFirst();
        String arrival = "by " + hook.interfaceName();
        if (hook.index() != routeInterface) {
            arrival +=
                    " (uncertain: this host has no route to the client, or the route uses an interface that Weir is not attached to)";
        } else if (hook.interfaceName().equals("lo")
                && inspection.interfaceTo(query.vip().address()).orElse(0) != routeInterface) {
            arrival += " (only if this host has the destination address; at present it does not)";
        }
        return new Explainer(snapshot, query, inspection.predict(query, hook.index()), steering)
                .explanation(arrival, nameOf, recentFailures(query));
    }
}
