package io.weir.peers;

import io.weir.flow.FlowListener;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.stats.FlowEvent;
import io.weir.stats.FlowStream;
import io.weir.stats.RawEvent;
import java.time.Duration;
import java.util.Optional;

/**
 * Passes the data path's flow events to replication. Events of flows whose target is no longer known are skipped; the
 * next walk over the flow table finds those flows.
 */
public record FlowEventAdapter(FlowListener listener) implements FlowStream.Observer {

    @Override
    public void seen(FlowEvent event, RawEvent raw) {
        switch (event) {
            case FlowEvent.Opened opened ->
                record(opened, opened.age(), raw).ifPresent(flow -> listener.opened(flow, raw.nanos()));
            case FlowEvent.Closed closed ->
                record(closed, closed.duration(), raw).ifPresent(flow -> listener.closed(flow, raw.nanos()));
        }
    }

    private static Optional<FlowRecord> record(FlowEvent event, Duration age, RawEvent raw) {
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
                        raw.source(),
                        raw.directReturn()));
    }
}
