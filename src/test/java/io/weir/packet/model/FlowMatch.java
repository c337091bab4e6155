package io.weir.packet.model;

/** The result of a flow lookup. {@code isConfirmed} means that the flow is past its handshake. */
record FlowMatch(Flow flow, boolean isReply, boolean isConfirmed) {}
