// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import java.util.List;
import java.util.Optional;

/**
 * How a connection would be handled now, and why. Fields that do not apply are empty.
 *
 * @param reason why the connection is refused
 * @param shares each target's chance of being chosen, if no client port was given
 * @param source the source address after NAT
 * @param state the state of an existing connection
 * @param node the peer that owns the connection
 * @param steps the data path's decisions, in order
 */
public record Explanation(
        Optional<String> proxy,
        Optional<String> target,
        Optional<String> reason,
        List<Share> shares,
        Optional<String> source,
        Optional<String> nextHop,
        Optional<String> interfaceName,
        Optional<String> state,
        Optional<String> node,
        List<Step> steps) {

    public record Share(String target, double percent) {}

    public record Step(String name, String text) {}
}
