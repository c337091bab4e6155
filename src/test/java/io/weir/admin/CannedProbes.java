// SPDX-License-Identifier: Apache-2.0
package io.weir.admin;

import io.weir.model.Feed;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.node.operations.IdleProbes;
import io.weir.probe.CheckResult;
import io.weir.probe.NameStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Fake health checks and DNS: every target of the proxy "web" is healthy, and one host name resolves. */
record CannedProbes(Feed<NameStatus> lookups, Map<ProxyTarget, Set<NodeId>> checkingPeers) implements IdleProbes {
    private static final NameStatus NAME_STATUS = new NameStatus(
            "app.example", List.of(IpAddress.parse("10.0.0.1")), Optional.of(Instant.EPOCH), 1, Optional.of("timeout"));

    @Override
    public List<IpAddress> resolve(String host) {
        return List.of();
    }

    @Override
    public Set<NodeId> checkedBy(ProxyTarget target) {
        return checkingPeers.getOrDefault(target, Set.of());
    }

    @Override
    public Optional<CompletionStage<CheckResult>> checkNow(ProxyTarget target) {
        return Optional.of(CompletableFuture.completedStage(new CheckResult.Passed(Duration.ofMillis(3), "connected")));
    }

    @Override
    public Collection<NameStatus> names() {
        return List.of(NAME_STATUS);
    }

    @Override
    public Optional<CompletionStage<NameStatus>> resolveNow(String host) {
        return Optional.of(CompletableFuture.completedStage(NAME_STATUS));
    }

    @Override
    public Subscription<NameStatus> subscribe(int capacity) {
        return lookups.subscribe(capacity);
    }
}
