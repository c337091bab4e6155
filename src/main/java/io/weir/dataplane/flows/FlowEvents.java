package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.NodeAbi.Event;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.abi.Tunnel;
import io.weir.linux.Descriptor;
import io.weir.linux.InterruptiblePoll;
import io.weir.linux.Libc;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import io.weir.stats.EventSource;
import io.weir.stats.FlowEvent.Ending;
import io.weir.stats.RawEvent;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.function.Consumer;

/** Reads flow events directly from the BPF ring buffer. */
public final class FlowEvents implements EventSource {

    private final RingBuffer ring;
    private final InterruptiblePoll poll;
    private final Jiffies jiffies;

    public FlowEvents(BpfMap events, Jiffies jiffies) {
        this.ring = new RingBuffer(events);
        this.poll = new InterruptiblePoll(new Descriptor(Libc.duplicate(events.descriptor())));
        this.jiffies = jiffies;
    }

    @Override
    public int read(Consumer<RawEvent> consumer, int limit) {
        return ring.consume(record -> consumer.accept(event(record)), limit);
    }

    @Override
    public void await(int timeoutMillis) {
        poll.awaitInput(timeoutMillis);
    }

    @Override
    public void cancelAwait() {
        poll.cancel();
    }

    private RawEvent event(MemorySegment record) {
        IpAddress.Family family = Addresses.family(Event.FAMILY.getInt(record));
        return new RawEvent(
                Event.TIME.get(record),
                Protocol.ofNumber(Event.PROTOCOL.getInt(record)),
                Addresses.peer(record, Event.CLIENT, Event.CLIENT_PORT, family),
                Addresses.peer(record, Event.VIP, Event.VIP_PORT, family),
                Event.PROXY.getInt(record),
                Event.TARGET.getInt(record),
                StoredFlow.splice(Event.OFFSET.getInt(record), Event.SCALES.getInt(record)),
                change(record),
                source(record, family),
                Tunnel.directReturn(Event.MODE.getInt(record), Event.TUNNEL.getInt(record)));
    }

    private static Optional<TranslatedSource> source(MemorySegment record, IpAddress.Family family) {
        int port = Event.SOURCE_PORT.getInt(record);
        int mode = Event.MODE.getInt(record);
        return port == 0
                ? Optional.empty()
                : Optional.of(StoredFlow.source(
                        Addresses.read(record, Event.SOURCE, StoredFlow.translatedFamily(family, mode)), port, mode));
    }

    private RawEvent.Change change(MemorySegment record) {
        int flags = Event.FLAGS.getInt(record);
        return switch (Event.TYPE.getInt(record)) {
            case NodeAbi.EVENT_OPENED -> opening(record, flags);
            case NodeAbi.EVENT_CLOSE_FLAGS ->
                new RawEvent.FlagsChanged(
                        jiffies.duration(Event.DURATION.get(record) + Event.IDLE.get(record)),
                        jiffies.duration(Event.IDLE.get(record)),
                        flags);
            case NodeAbi.EVENT_PROBE_DUE -> new RawEvent.ProbeDue((flags & FlowAbi.FLOW_DELETED) != 0);
            case NodeAbi.EVENT_UNKNOWN_REPLY -> new RawEvent.UnknownReply();
            default -> end(record, flags);
        };
    }

    private RawEvent.Opening opening(MemorySegment record, int flags) {
        long micros = Event.HANDSHAKE.get(record);
        return new RawEvent.Opening(
                micros == 0 ? Optional.empty() : Optional.of(Duration.of(micros, ChronoUnit.MICROS)),
                (flags & FlowAbi.FLOW_PROMOTED) != 0,
                jiffies.duration(Event.DURATION.get(record)));
    }

    private RawEvent.End end(MemorySegment record, int flags) {
        // Subtract one jiffy, because rounding can make the reported idle time that much too long.
        long idle = Math.max(0, Event.IDLE.get(record) - 1);
        Duration duration = jiffies.duration(Event.DURATION.get(record));
        Flow.Totals totals = new Flow.Totals(
                Event.PACKETS.get(record, FlowAbi.DIRECTION_FORWARD),
                Event.BYTES.get(record, FlowAbi.DIRECTION_FORWARD),
                Event.PACKETS.get(record, FlowAbi.DIRECTION_REPLY),
                Event.BYTES.get(record, FlowAbi.DIRECTION_REPLY));
        boolean isDeleted = (flags & FlowAbi.FLOW_DELETED) != 0;
        return new RawEvent.End(
                duration, jiffies.duration(idle), totals, ending(flags, Event.MODE.getInt(record)), isDeleted);
    }

    static Ending ending(int flags, int mode) {
        if ((flags & FlowAbi.FLOW_RESET) != 0) {
            return Ending.RESET;
        }
        boolean hasBothFins = (flags & StoredFlow.BOTH_FINS) == StoredFlow.BOTH_FINS;
        // In direct server return, the client's FIN sets both flags, although the target may still be sending.
        boolean mayBeOpen = !hasBothFins || (mode & FlowAbi.MODE_DSR) != 0;
        if (mayBeOpen && (flags & FlowAbi.FLOW_DELETED) != 0) {
            return (flags & FlowAbi.FLOW_TIMED_OUT) != 0 ? Ending.TIMEOUT : Ending.DELETED;
        }
        return hasBothFins ? Ending.FIN : Ending.TIMEOUT;
    }

    @Override
    public void close() {
        poll.release();
        ring.close();
    }
}
