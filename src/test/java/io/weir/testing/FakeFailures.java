// SPDX-License-Identifier: Apache-2.0
package io.weir.testing;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.FailedConnection;
import io.weir.stats.Failure;
import io.weir.stats.FailureLog.FailureSource;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** A fake source of connection failures. Tests add the failures to its queue. */
public final class FakeFailures implements FailureSource {

    public final Queue<FailedConnection> queue = new ConcurrentLinkedQueue<>();
    public volatile long omitted;

    public void add(Failure failure, int clientPort, Instant time) {
        add(Protocol.TCP, failure, clientPort, time);
    }

    public void add(Protocol protocol, Failure failure, int clientPort, Instant time) {
        queue.add(new FailedConnection(
                time,
                protocol,
                new Flow.Peer(IpAddress.parse("198.51.100.7"), clientPort),
                new Flow.Peer(IpAddress.parse("192.0.2.80"), 80),
                Optional.of("web"),
                Optional.of(new Flow.Peer(IpAddress.parse("10.0.0.1"), 8080)),
                failure,
                Optional.empty(),
                false));
    }

    @Override
    public void read(Consumer<FailedConnection> reader) {
        for (FailedConnection next = queue.poll(); next != null; next = queue.poll()) {
            reader.accept(next);
        }
    }

    @Override
    public long omitted() {
        return omitted;
    }

    @Override
    public List<FailedConnection> pending(Predicate<FailedConnection> filter, int limit) {
        return List.of();
    }
}
