package io.weir.packet.model;

/** The flow of a packet, whether that goes to the client, and whether the flow is confirmed. */
record Found(Flow flow, boolean reply, boolean confirmed) {}
