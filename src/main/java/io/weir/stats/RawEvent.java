package io.weir.stats;

import io.weir.model.DirectReturn;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.time.Duration;
import java.util.Optional;

/**
 * A connection event as the data path writes it, with numeric proxy IDs and target indices instead of names.
 *
 * @param nanos when the data path wrote the event, on the clock of {@link System#nanoTime}
 */
public record RawEvent(
        long nanos,
        Protocol protocol,
        Flow.Peer client,
        Flow.Peer vip,
        int proxy,
        int target,
        Optional<Flow.Splice> splice,
        Change change,
        Optional<TranslatedSource> source,
        Optional<DirectReturn> directReturn) {

    public sealed interface Change {}

    /** A connection was established. {@link FlowEvent.Opened} describes the fields. */
    public record Opening(Optional<Duration> handshake, boolean promoted, Duration age) implements Change {}

    /**
     * @param duration the time from establishment to the last packet
     * @param idle the time from the last packet until the data path wrote the event
     * @param isDeleted whether this node has ended the connection, on request or because of {@code :on-idle :reset}
     */
    public record End(Duration duration, Duration idle, Flow.Totals totals, FlowEvent.Ending ending, boolean isDeleted)
            implements Change {}

    /**
     * The data path has forwarded a FIN or an RST. This event is sent only if the node replicates its flows.
     *
     * @param age time since the connection was established
     * @param idle time since its last packet
     * @param flags all flags of the flow, as in {@code enum flow_flag}
     */
    public record FlagsChanged(Duration age, Duration idle, int flags) implements Change {}

    /**
     * Asks user space to send TCP keepalives to both ends of a connection.
     *
     * @param isDeleted true if the connection was deleted and must be reset. Weir learns the sequence numbers for the
     *     RSTs from the keepalive replies
     */
    public record ProbeDue(boolean isDeleted) implements Change {}

    /** A target's reply to {@code client} matches no flow. In this event, {@code vip} holds the target. */
    public record UnknownReply() implements Change {}
}
