package io.weir.packet.model;

/** The result of a flow lookup. {@code confirmed} means that the flow is past its handshake. */
record Found(Flow flow, boolean reply, boolean confirmed) {}
