package io.weir.engine.image;

import io.weir.model.Endpoint;

/** One change to the data path's BPF maps or attachments. */
public sealed interface Write {

    record PutTarget(int index, Endpoint endpoint) implements Write {}

    record RemoveTarget(int index, Endpoint endpoint) implements Write {}

    /** Writes a Maglev table into a part of the table array that no target group uses yet. */
    record PutSlots(Image.Slice slice, Image.Slots slots) implements Write {}

    /** Atomically points a target group at a Maglev table. {@link Image.Slice#EMPTY} removes the group. */
    record PutGroup(Image.GroupKey group, Image.Slice slice) implements Write {}

    record PutService(Image.ServiceKey key, Image.Service service) implements Write {}

    record RemoveService(Image.ServiceKey key) implements Write {}

    record PutRoute(Image.Match key, Image.Route route) implements Write {}

    record RemoveRoute(Image.Match key) implements Write {}

    /** Records how a TCP or UDP port is used, as PORT_* bits (see bpf/abi/service.h). An unused port has no bits. */
    record PutPort(int port, int bits) implements Write {}

    record PutParameters(Image.Parameters parameters) implements Write {}

    /** Attaches the data path to an interface in the given mode, unless it is already attached in that mode. */
    record Attach(String interfaceName, Image.Hook hook) implements Write {}

    record Detach(String interfaceName) implements Write {}
}
