// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.model.Endpoint;
import java.util.Map;

/**
 * Temporary weights for the new connections of one proxy, while {@code weir rebalance} runs. They are neither stored
 * nor sent to peers.
 *
 * @param byWeights maps the effective weights of a group to the weights that replace them. After any change of the
 *     effective weights, such as a failure or a drain, the key no longer matches and the group is no longer steered
 */
public record Steering(Map<Map<Endpoint, Integer>, Map<Endpoint, Integer>> byWeights) {

    public static final Steering NONE = new Steering(Map.of());

    public Steering {
        byWeights = Map.copyOf(byWeights);
    }
}
