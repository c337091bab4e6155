package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.stats.FlowEvent.Connection;
import io.weir.stats.FlowEvent.Opened;
import java.time.Duration;
import java.util.Optional;

/** Builds latency statistics for tests. */
public final class CannedLatencies {

    private CannedLatencies() {}

    /** Returns latency statistics for one target, with the given TCP handshake times as samples. */
    public static Latencies of(Endpoint target, Duration... handshakes) {
        Latencies latencies = new Latencies();
        Connection template = Events.connection(1);
        Connection connection = new Connection(
                template.protocol(), template.client(), template.vip(), template.proxy(), Optional.of(target));
        for (Duration handshake : handshakes) {
            latencies.add(new Opened(Events.TIME, connection, Optional.of(handshake)));
        }
        return latencies;
    }
}
