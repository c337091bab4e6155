// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.model.Flow;
import java.time.Instant;
import java.util.Optional;

/**
 * A packet that has passed through the data path.
 *
 * @param hook {@code xdp}, {@code tc} or {@code egress}
 * @param verdict the verdict, named as in the counters
 * @param out the outgoing frame; empty if the packet was dropped
 */
public record TracedPacket(
        Instant time,
        String hook,
        String interfaceName,
        Optional<String> proxy,
        Flow.Peer client,
        Optional<Flow.Peer> target,
        String verdict,
        Optional<String> reason,
        Frame in,
        Optional<Frame> out) {}
