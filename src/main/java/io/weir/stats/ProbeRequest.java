// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import java.util.Optional;

/**
 * The data path's request to probe the endpoints of a TCP connection, see {@code bpf/flow/probe.h}.
 *
 * @param source the address and port that the target sees as the client's
 * @param target the target's address; empty if it is no longer known, and in direct server return, where its socket has the VIP
 * @param isDeleted whether the connection was ended here, and its endpoints are still to be reset
 */
public record ProbeRequest(
        Flow.Peer client, Flow.Peer vip, Flow.Peer source, Optional<Endpoint> target, boolean isDeleted) {}
