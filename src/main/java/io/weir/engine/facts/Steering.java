// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.model.Endpoint;
import java.util.Map;

/**
 * Temporary weights used by {@code weir rebalance}, on this node only. They stop applying to a group if a failure or a
 * drain changes the group's normal weights.
 *
 * @param byWeights maps normal weights to temporary ones, such as {a=50, b=50} to {a=20, b=80}
 */
public record Steering(Map<Map<Endpoint, Integer>, Map<Endpoint, Integer>> byWeights) {

    public static final Steering NONE = new Steering(Map.of());

    public Steering {
        byWeights = Map.copyOf(byWeights);
    }
}
