// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.time.Instant;
import java.util.Optional;

/**
 * A failed connection attempt. It counts as failed even if Weir then tried another target.
 *
 * @param proxy the proxy's name; empty if the proxy was removed
 * @param target the target; empty if none was chosen
 * @param detail the data path's reason code, if any. The code {@code retried} means that Weir tried another target
 * @param isPending whether the handshake is still waiting for an answer. Pending attempts are not counted yet
 */
public record FailedConnection(
        Instant time,
        Protocol protocol,
        Flow.Peer client,
        Flow.Peer vip,
        Optional<String> proxy,
        Optional<Flow.Peer> target,
        Failure failure,
        Optional<Reason> detail,
        boolean isPending)
        implements FailureLog.Entry {

    public Optional<String> reason() {
        return detail.map(Reason::text);
    }

    /** A filter that specifies a connection state never matches, because a failed connection has no state. */
    public boolean matches(ConnectionFilter filter) {
        return filter.state().isEmpty()
                && filter.protocol().map(protocol::equals).orElse(true)
                && (filter.client().isEmpty() || filter.client().get().contains(client.address()))
                && (filter.proxy().isEmpty() || filter.proxy().equals(proxy))
                && filter.target().map(this::hasTarget).orElse(true);
    }

    private boolean hasTarget(Endpoint expected) {
        return target.isPresent()
                && target.get().address().equals(expected.address())
                && (!expected.hasPort() || target.get().port() == expected.port());
    }
}
