package io.weir.stats;

import io.weir.model.DirectReturn;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.time.Duration;
import java.util.Optional;

/**
 * An event of the data path, with proxy IDs and target indices instead of names.
 *
 * @param nanos when the data path wrote it, by the monotonic clock of {@link System#nanoTime}
 * @param proxy the proxy's ID
 * @param target index of the target
 * @param what the change of the connection
 */
public record RawEvent(
        long nanos,
        Protocol protocol,
        Flow.Peer client,
        Flow.Peer vip,
        int proxy,
        int target,
        Optional<Flow.Splice> splice,
        Change what,
        Optional<TranslatedSource> source,
        Optional<DirectReturn> directReturn) {

    public sealed interface Change {}

    /**
     * @param handshake time from the client's SYN to the target's answer, if it is known
     * @param promoted whether the connection was taken over from a peer
     * @param age time since it was established, on whichever node
     */
    public record Opening(Optional<Duration> handshake, boolean promoted, Duration age) implements Change {}

    /**
     * @param duration the time from establishment to the last packet
     * @param idle the time from the last packet until the data path wrote the event
     */
    public record End(Duration duration, Duration idle, Flow.Totals totals, FlowEvent.Ending ending)
            implements Change {}

    /**
     * A FIN or an RST has passed. Only a node that replicates its flows gets this event.
     *
     * @param age time since the connection was established
     * @param idle time since its last packet
     * @param flags all flags of the flow, as in {@code enum flow_flag}
     */
    public record FlagsChanged(Duration age, Duration idle, int flags) implements Change {}

    /**
     * The data path asks the node to probe the connection's endpoints.
     *
     * @param isDeleted whether the connection was ended here, and its endpoints are still to be reset
     */
    public record ProbeDue(boolean isDeleted) implements Change {}
}
