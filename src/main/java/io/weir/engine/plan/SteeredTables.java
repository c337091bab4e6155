// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.plan;

import io.weir.engine.facts.State;
import io.weir.engine.facts.Steering;
import io.weir.engine.plan.GroupPlan.TableSpec;
import io.weir.engine.plan.Ids.Member;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.policy.Imbalance;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.PrimitiveIterator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Applies the temporary weights of {@code weir rebalance} to the lookup tables. If the Weir process is killed, the data
 * path keeps using these weights until Weir restarts.
 */
public final class SteeredTables {

    private SteeredTables() {}

    /**
     * Returns the targets' effective weights: one map, or two if the weights differ for IPv4 and IPv6 clients. The
     * group must not use session persistence.
     */
    public static List<Map<Endpoint, Integer>> weights(Group group, Proxy proxy, State state) {
        GroupPlan plan = GroupPlan.of(group, proxy, WeightInputs.of(proxy, state.settings()), false, state);
        return Stream.of(plan.v4(), plan.v6())
                .filter(spec -> !spec.isEmpty())
                .map(SteeredTables::weights)
                .distinct()
                .toList();
    }

    private static Map<Endpoint, Integer> weights(TableSpec spec) {
        return spec.members().stream()
                .filter(member -> member.weight() > 0)
                .collect(Collectors.toUnmodifiableMap(Member::endpoint, Member::weight));
    }

    static TableSpec apply(TableSpec spec, Steering steering) {
        boolean isExempt = steering.byWeights().isEmpty() || spec.order() == TableOrder.BY_HOST;
        Map<Endpoint, Integer> steered = isExempt ? null : steering.byWeights().get(weights(spec));
        if (steered == null) {
            return spec;
        }
        int[] weights = spec.members().stream()
                .filter(member -> member.weight() > 0)
                .mapToInt(member -> steered.getOrDefault(member.endpoint(), 0))
                .toArray();
        int size = Collections.max(spec.sizes());
        PrimitiveIterator.OfInt slots =
                IntStream.of(Imbalance.slots(weights, size)).iterator();
        List<Member> members = spec.members().stream()
                .map(member -> member.weight() > 0 ? new Member(member.endpoint(), slots.nextInt()) : member)
                .toList();
        return new TableSpec(members, List.of(size), spec.order());
    }
}
