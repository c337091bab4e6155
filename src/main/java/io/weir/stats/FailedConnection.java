// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.time.Instant;
import java.util.Optional;

/**
 * A connection that could not be established, or that its first target did not accept.
 *
 * @param proxy the proxy's name; empty if the proxy was removed
 * @param target the target; empty if none was chosen
 * @param reason the data path's more specific reason, if any; {@code retried} if another target was tried
 * @param isPending whether the handshake has not timed out yet, so that no failure counter includes it
 */
public record FailedConnection(
        Instant time,
        Protocol protocol,
        Flow.Peer client,
        Flow.Peer vip,
        Optional<String> proxy,
        Optional<Flow.Peer> target,
        Failure failure,
        Optional<String> reason,
        boolean isPending) {

    /** Whether the filter selects this connection. A filter on the connection state never matches a failure. */
    public boolean matches(ConnectionFilter filter) {
        return filter.state().isEmpty()
                && filter.protocol().map(protocol::equals).orElse(true)
                && filter.client()
                        .map(prefix -> prefix.contains(client.address()))
                        .orElse(true)
                && (filter.proxy().isEmpty() || filter.proxy().equals(proxy))
                && filter.target()
                        .map(wanted -> target.filter(peer -> peer.address().equals(wanted.address())
                                        && (!wanted.hasPort() || peer.port() == wanted.port()))
                                .isPresent())
                        .orElse(true);
    }
}
