// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.time.Instant;
import java.util.Optional;

/**
 * One entry in the log of connection failures. A failure to reach a target is logged even if Weir then tried another
 * target.
 *
 * @param proxy the proxy's name, if it still exists
 * @param target the chosen target, if any
 * @param detail a reason code, such as {@code retried}
 * @param isPending true if the handshake is unanswered but has not timed out yet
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
