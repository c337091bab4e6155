package io.weir.peers;

import io.weir.flow.FlowListener;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.TranslatedSource;
import io.weir.stats.FlowEvent;
import io.weir.stats.FlowStream;
import java.time.Duration;
import java.util.Optional;

/**
 * Passes the data path's flow events to replication. Events of flows whose target is no longer known are skipped; the
 * next walk over the flow table finds those flows.
 */
public record FlowEventAdapter(FlowListener listener) implements FlowStream.Observer {

    @Override
    public void seen(FlowEvent event, Optional<TranslatedSource> source, long nanos) {
        switch (event) {
            case FlowEvent.Opened opened ->
                record(opened, opened.age(), source).ifPresent(flow -> listener.opened(flow, nanos));
            case FlowEvent.Closed closed ->
                record(closed, closed.duration(), source).ifPresent(flow -> listener.closed(flow, nanos));
        }
    }

    private static Optional<FlowRecord> record(FlowEvent event, Duration age, Optional<TranslatedSource> source) {
        FlowEvent.Connection connection = event.connection();
        return connection
                .place()
                .map(target -> new FlowRecord(
                        connection.protocol(),
                        connection.client(),
                        connection.vip(),
                        // without the zone, as in the flow table
                        new Endpoint(target.address(), Optional.empty(), target.port()),
                        connection.proxy().orElse(""),
                        age,
                        Duration.ZERO,
                        connection.splice(),
                        source));
    }
}
