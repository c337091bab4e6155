package io.weir.flow;

/** Receives events about this node's own flows, in order. Times are from {@link System#nanoTime}. */
public interface FlowListener {

    /** Reports that the data path has established a new flow, or has taken over a flow replicated from a peer. */
    void opened(FlowRecord flow, long nanos);

    /** Reports a change in the flow's FIN or RST flags. */
    void closeFlagsChanged(FlowRecord flow, long nanos);

    /** Reports that the flow has ended, or that this node no longer owns it. */
    void closed(FlowRecord flow, long nanos);
}
