package io.weir.flow;

/** Receives the events of this node's own flows, in the order of the data path. */
public interface FlowListener {

    /**
     * The data path confirmed a new flow, or took over a flow that was replicated from a peer.
     *
     * @param nanos the time of the event, from {@link System#nanoTime}
     */
    void opened(FlowRecord flow, long nanos);

    /** A FIN or an RST of the flow has passed, or an RST has turned out to be forged. */
    void closeFlagsChanged(FlowRecord flow, long nanos);

    /** The flow has ended or is no longer owned by this node. */
    void closed(FlowRecord flow, long nanos);
}
