// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import java.util.Optional;

/**
 * The data path's request to probe the endpoints of a TCP connection. See {@code bpf/flow/probe.h}.
 *
 * @param source the client address and port as the target sees them
 * @param target the target's address. It is empty if the target is no longer known. It is also empty for direct server
 *     return, where the target's socket uses the VIP.
 * @param isDeleted whether the connection was deleted on this node. If so, both ends still need a TCP reset.
 */
public record ProbeRequest(
        Flow.Peer client, Flow.Peer vip, Flow.Peer source, Optional<Endpoint> target, boolean isDeleted) {}
