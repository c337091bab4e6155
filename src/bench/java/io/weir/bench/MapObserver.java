package io.weir.bench;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.ServiceAbi;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;

/** Reads Weir's BPF maps to detect when a configuration change has taken effect. Supports only IPv4 TCP port 80. */
final class MapObserver implements AutoCloseable {

    /** The length in bits of the scope field that precedes the prefix in a route's key. */
    private static final int SCOPE_BITS = 32;

    private final Arena arena = Arena.ofShared();
    private final BpfMap services;
    private final BpfMap routes;
    private final BpfMap groups;
    private final MappedArray mappedGroups;

    MapObserver(Path pins) throws IOException {
        PinnedMaps maps = new PinnedMaps(pins);
        this.services = maps.open(MapShape.SERVICES);
        this.routes = maps.open(MapShape.ROUTES);
        this.groups = maps.open(MapShape.GROUPS);
        this.mappedGroups = groups.map();
    }

    boolean hasService(String address) {
        return services.lookup(serviceKey(address), ServiceAbi.Service.LAYOUT.allocate(arena));
    }

    /** Returns the offset of a listener's Maglev table. The offset changes whenever Weir rebuilds the table. */
    long maglevTableOffset(String address) {
        return mappedGroups.readLong(2 * ServiceAbi.Service.GROUP.getInt(requireService(address)), 0);
    }

    /** Whether the listener on {@code address} has a source route for this client in the BPF maps. */
    boolean hasRoute(String address, String client) {
        MemorySegment key = ServiceAbi.RouteKey.LAYOUT.allocate(arena);
        ServiceAbi.RouteKey.PREFIX_LENGTH.set(key, SCOPE_BITS + 32);
        ServiceAbi.RouteKey.SCOPE.set(key, 2 * ServiceAbi.Service.PROXY.get(requireService(address)));
        put(ServiceAbi.RouteKey.SOURCE.offset(), key, Addresses.bytes(client));
        return routes.lookup(key, ServiceAbi.Route.LAYOUT.allocate(arena));
    }

    private MemorySegment requireService(String address) {
        MemorySegment service = ServiceAbi.Service.LAYOUT.allocate(arena);
        if (!services.lookup(serviceKey(address), service)) {
            throw new IllegalStateException("the data path has no listener at " + address);
        }
        return service;
    }

    private MemorySegment serviceKey(String address) {
        MemorySegment key = ServiceAbi.ServiceKey.LAYOUT.allocate(arena);
        put(ServiceAbi.ServiceKey.ADDRESS.offset(), key, Addresses.bytes(address));
        ServiceAbi.ServiceKey.PORT.set(key, Addresses.VIP_PORT);
        ServiceAbi.ServiceKey.PROTOCOL.set(key, WeirTables.TCP);
        ServiceAbi.ServiceKey.FAMILY.set(key, Addresses.V4.family());
        return key;
    }

    private static void put(int offset, MemorySegment struct, byte[] bytes) {
        MemorySegment.copy(bytes, 0, struct, ValueLayout.JAVA_BYTE, offset, bytes.length);
    }

    @Override
    public void close() {
        mappedGroups.close();
        groups.close();
        routes.close();
        services.close();
        arena.close();
    }
}
