// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.admin.Rebalances.RebalanceTargetView;
import io.weir.engine.GroupName;
import io.weir.model.Endpoint;
import io.weir.policy.Imbalance;
import io.weir.stats.TargetLoads;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A set of targets that are rebalanced together, with their connection counts. */
final class TargetPool {

    /** One target of a pool. {@code index} is its index in the data path. */
    static final class Member {

        final Endpoint endpoint;
        final int index;
        int open;
        int planned;
        int reset;

        Member(Endpoint endpoint, int index) {
            this.endpoint = endpoint;
            this.index = index;
        }
    }

    /** The effective weights. */
    final Map<Endpoint, Integer> weights;

    final List<Member> members;
    final List<GroupName> names = new ArrayList<>();
    int openAtStart;

    /** Temporary weights that steer new connections to underloaded targets. Empty if normal weights apply. */
    volatile Map<Endpoint, Integer> preferred = Map.of();

    private final TargetLoads loads;

    TargetPool(Map<Endpoint, Integer> weights, Map<Endpoint, Integer> indices, TargetLoads loads) {
        this.weights = weights;
        this.loads = loads;
        this.members = weights.keySet().stream()
                .sorted()
                .map(endpoint -> new Member(endpoint, indices.getOrDefault(endpoint, 0)))
                .toList();
    }

    int open() {
        return members.stream().mapToInt(member -> member.open).sum();
    }

    /** Estimates how many clients were reset and have not reconnected. */
    int missingClients() {
        int reset = members.stream().mapToInt(member -> member.reset).sum();
        return Math.clamp(openAtStart - open(), 0, reset);
    }

    boolean isBalanced() {
        return imbalance(0).isTolerable();
    }

    /** Whether steering can end, because all clients have reconnected or every target has exactly its share. */
    boolean isSettled() {
        return missingClients() == 0 || IntStream.of(imbalance(0).surplus()).allMatch(count -> count == 0);
    }

    /** Returns how many connections each target has in excess of its fair share. */
    IntStream surplus() {
        return IntStream.of(imbalance(missingClients()).surplus()).map(count -> Math.max(0, count));
    }

    IntStream resettable() {
        int[] surplus = surplus().toArray();
        return IntStream.range(0, surplus.length)
                .map(i -> Math.min(surplus[i], members.get(i).planned - members.get(i).reset));
    }

    void updatePreferred(boolean isLeastConnections) {
        int[] steering = imbalance(missingClients()).steeringWeights(isLeastConnections);
        Map<Endpoint, Integer> next = IntStream.range(0, steering.length)
                .filter(i -> steering[i] > 0)
                .boxed()
                .collect(Collectors.toUnmodifiableMap(i -> members.get(i).endpoint, i -> steering[i]));
        // Avoid needless rebuilds of the Maglev table. While the same targets are underloaded, their relative weights
        // barely change, so keep the current weights.
        if (!next.keySet().equals(preferred.keySet())) {
            preferred = next;
        }
    }

    Stream<RebalanceTargetView> views() {
        String label = names.stream().map(ProxyGroups::label).collect(Collectors.joining(", "));
        int[] shares = imbalance(0).shares();
        return IntStream.range(0, shares.length).mapToObj(i -> {
            Member member = members.get(i);
            return new RebalanceTargetView(
                    label, member.endpoint.toString(), member.open, shares[i], member.planned, member.reset);
        });
    }

    private Imbalance imbalance(int missing) {
        return new Imbalance(members.stream().map(this::load).toList(), missing);
    }

    private Imbalance.Load load(Member member) {
        int limit = loads.limit(member.index);
        int headroom = limit == 0 ? Integer.MAX_VALUE : Math.max(0, limit - loads.open(member.index));
        return new Imbalance.Load(weights.getOrDefault(member.endpoint, 0), member.open, headroom);
    }
}
