// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.time.Instant;
import java.util.Optional;

/**
 * A connection that did not come about, or that its first target did not take.
 *
 * @param proxy empty if it was removed
 * @param target empty if none was chosen
 * @param reason of the data path, where that says more; {@code retried} if the connection was offered to another target
 * @param isPending whether it is still waiting, so that it is not counted yet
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

    /** No failed connection has a state, so a filter for one matches none. */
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
