package io.weir.packet.model;

/** The flow of a packet, whether the packet is a reply, and whether the flow is confirmed. */
record Found(Flow flow, boolean reply, boolean confirmed) {}
