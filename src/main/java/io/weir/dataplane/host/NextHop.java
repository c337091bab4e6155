package io.weir.dataplane.host;

import io.weir.model.IpAddress;

/** A directly connected host that packets are sent to: a target or a gateway. */
public record NextHop(int interfaceIndex, IpAddress address) {}
