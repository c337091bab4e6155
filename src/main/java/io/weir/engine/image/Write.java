package io.weir.engine.image;

import io.weir.model.Endpoint;

/** One change of the data path. */
public sealed interface Write {

    record PutTarget(int index, Endpoint endpoint) implements Write {}

    record RemoveTarget(int index, Endpoint endpoint) implements Write {}

    /** Fills a slice that no group uses. */
    record PutSlots(Image.Slice slice, Image.Slots slots) implements Write {}

    /** Switches a group to a slice atomically. {@link Image.Slice#EMPTY} removes the group. */
    record PutGroup(Image.GroupKey group, Image.Slice slice) implements Write {}

    record PutService(Image.ServiceKey key, Image.Service service) implements Write {}

    record RemoveService(Image.ServiceKey key) implements Write {}

    record PutRoute(Image.RouteKey key, Image.Route route) implements Write {}

    record RemoveRoute(Image.RouteKey key) implements Write {}

    record PutSniRoute(Image.SniKey key, Image.Route route) implements Write {}

    record RemoveSniRoute(Image.SniKey key) implements Write {}

    /** @param bits the PORT_* bits of bpf/abi/abi.h, or 0 to clear the port */
    record PutPort(int port, int bits) implements Write {}

    record PutParameters(Image.Parameters parameters) implements Write {}

    /**
     * Attaches the data path to an interface, or changes its mode. Does nothing if it is already attached in that mode.
     */
    record Attach(String interfaceName, Image.Hook hook) implements Write {}

    record Detach(String interfaceName) implements Write {}
}
