// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import java.util.List;
import java.util.Optional;

/**
 * What would happen to a connection now, and why.
 *
 * @param proxy null if no listener takes it
 * @param target null if it is refused, or if that depends on the client's port and none was given
 * @param reason why it is refused, as counters name it; else null
 * @param shares of the targets, if no port was given
 * @param source the address that the target sees; null if it is the client's
 * @param nextHop null if there is no route, or the target is on this host
 * @param interfaceName by which it leaves
 * @param state of the record, if the connection exists
 * @param node the peer that carries it; null for this node
 * @param steps all of it in words, in the order of the data path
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
