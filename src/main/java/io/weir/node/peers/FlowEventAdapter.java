package io.weir.node.peers;

import io.weir.flow.CloseFlags;
import io.weir.flow.FlowListener;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.Protocol;
import io.weir.stats.FlowEvent;
import io.weir.stats.FlowStream;
import io.weir.stats.RawEvent;
import java.time.Duration;
import java.util.Optional;

/**
 * Passes the data path's flow events to flow replication. Skips an event if its target index no longer maps to an
 * address. Replication still picks up the skipped flow in its next scan of the flow table.
 */
public record FlowEventAdapter(FlowListener listener) implements FlowStream.Observer {

    @Override
    public void onEvent(FlowEvent event, RawEvent raw) {
        switch (event) {
            case FlowEvent.Opened opened ->
                toRecord(opened.connection(), raw, opened.age(), Duration.ZERO, CloseFlags.NONE)
                        .ifPresent(flow -> listener.opened(flow, raw.nanos()));
            case FlowEvent.Closed closed -> {
                Duration idle = Duration.ZERO;
                CloseFlags flags = CloseFlags.NONE;
                // Deleting a connection here must not kill it on a peer that now carries its traffic. So tell the peers
                // how long it was idle here. A peer that has seen a more recent packet keeps it.
                if (raw.change() instanceof RawEvent.End end && end.isDeleted() && raw.protocol() == Protocol.TCP) {
                    idle = end.idle();
                    flags = new CloseFlags(CloseFlags.DELETED);
                }
                toRecord(closed.connection(), raw, closed.duration(), idle, flags)
                        .ifPresent(flow -> listener.closed(flow, raw.nanos()));
            }
        }
    }

    @Override
    public void onFlagsChanged(FlowEvent.Connection connection, RawEvent raw, RawEvent.FlagsChanged change) {
        toRecord(connection, raw, change.age(), change.idle(), CloseFlags.masked(change.flags()))
                .ifPresent(flow -> listener.closeFlagsChanged(flow, raw.nanos()));
    }

    private static Optional<FlowRecord> toRecord(
            FlowEvent.Connection connection, RawEvent raw, Duration age, Duration idle, CloseFlags closeFlags) {
        return connection
                .place()
                .map(target -> new FlowRecord(
                        connection.protocol(),
                        connection.client(),
                        connection.vip(),
                        // Omit the IPv6 zone, because the flow table does not store it.
                        new Endpoint(target.address(), Optional.empty(), target.port()),
                        connection.proxy().orElse(""),
                        age.toMillis(),
                        idle.toMillis(),
                        connection.splice(),
                        raw.source(),
                        raw.directReturn(),
                        closeFlags))
                .filter(FlowRecord::isReplicated);
    }
}
