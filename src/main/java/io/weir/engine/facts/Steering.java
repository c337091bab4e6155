// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.model.Endpoint;
import java.util.Map;

/**
 * Temporary weights for the new connections of one proxy, while {@code weir rebalance} runs. They are neither stored
 * nor sent to peers.
 *
 * @param byWeights maps a target group's normal weights to its temporary weights, for example {a=50, b=50} to {a=20,
 *     b=80}. If a failure or a drain changes the normal weights, the lookup finds nothing, and the group stops using
 *     temporary weights
 */
public record Steering(Map<Map<Endpoint, Integer>, Map<Endpoint, Integer>> byWeights) {

    public static final Steering NONE = new Steering(Map.of());

    public Steering {
        byWeights = Map.copyOf(byWeights);
    }
}
