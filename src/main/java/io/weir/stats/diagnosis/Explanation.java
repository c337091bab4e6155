// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import java.util.List;
import java.util.Optional;

/**
 * How a connection would be handled now, and why.
 *
 * @param proxy the proxy's name; empty if no listener matches
 * @param target the target; empty if the connection is refused, or if the choice depends on a client port that was not
 *     given
 * @param reason the reason code if the connection is refused; otherwise empty
 * @param shares each target's share, if no client port was given
 * @param source the source address that the target sees; empty if it is the client's
 * @param nextHop the next hop; empty if there is no route, or the target is on this host
 * @param interfaceName the outgoing interface
 * @param state the flow's state, if the connection exists
 * @param node the peer that owns the connection; empty for this node
 * @param steps the data path's decisions as sentences, in the order in which it makes them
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
