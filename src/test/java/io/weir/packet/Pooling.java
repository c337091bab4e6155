// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.dataplane.abi.ServiceAbi;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.engine.image.ServiceOptions.ProxyOptions;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Cidr;
import io.weir.model.IpAddress.Family;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Load balancing options that a test applies to all listeners. They overwrite the values that {@link SetupWriter} has
 * written to the BPF maps.
 *
 * @param flags the bits of {@code enum service_flag}
 * @param access the access list: true allows a client prefix, and false denies it
 * @param limits the {@code :max-connections} of each target
 */
record Pooling(int flags, int retries, Map<Cidr, Boolean> access, Map<Role, Integer> limits, ProxyOptions options) {

    static final Pooling NONE = of(0);
    static final int PERSISTENCE_SECONDS = 100;

    static Pooling of(int flags) {
        return new Pooling(flags, 0, Map.of(), Map.of(), ProxyOptions.NONE);
    }

    Pooling withRetries(int count) {
        return new Pooling(flags, count, access, limits, options);
    }

    Pooling withAccess(Map<Cidr, Boolean> rules) {
        return new Pooling(flags | Flag.ACCESS.bit(), retries, rules, limits, options);
    }

    Pooling withLimits(Map<Role, Integer> newLimits) {
        return new Pooling(flags, retries, access, newLimits, options);
    }

    Pooling withOptions(ProxyOptions newOptions) {
        return new Pooling(flags, retries, access, limits, newOptions);
    }

    Pooling withPersistence(int prefixV4, int prefixV6) {
        return new Pooling(
                flags | Flag.STORED.bit(),
                retries,
                access,
                limits,
                new ProxyOptions(0, 0, 7, PERSISTENCE_SECONDS, prefixV4, prefixV6, false));
    }

    /** Fills the group's target table by repeating these targets in the given order. */
    static Setup withRotation(Setup setup, Role... targets) {
        Role[] slots = IntStream.range(0, targets.length * Math.ceilDiv(256, targets.length))
                .mapToObj(slot -> targets[slot % targets.length])
                .toArray(Role[]::new);
        return setup.withTargets(Setup.GROUP, slots)
                .withholding(
                        false, Stream.of(Role.values()).filter(Role::isTarget).toArray(Role[]::new));
    }

    void write(BpfObjects objects) {
        try (Arena arena = Arena.ofConfined();
                MappedArray settings = objects.map(MapShape.SETTINGS).map();
                MappedArray loads = objects.map(MapShape.LOADS).map()) {
            int limitFlag = limits.isEmpty() ? 0 : NodeAbi.SETTINGS_LIMIT_CONNECTIONS;
            settings.writeInt(
                    0,
                    NodeAbi.Settings.FLAGS.offset(),
                    settings.readInt(0, NodeAbi.Settings.FLAGS.offset()) | limitFlag);
            settings.writeInt(0, NodeAbi.Settings.PROXY_OPTIONS.offset(), options.equals(ProxyOptions.NONE) ? 0 : 1);
            for (Role role : Role.values()) {
                for (Family family : Family.values()) {
                    loads.writeInt(
                            Setup.index(role, family), PoolAbi.Load.LIMIT.offset(), limits.getOrDefault(role, 0));
                }
            }
            for (int proxy : List.of(Setup.PROXY, Setup.OTHER_PROXY)) {
                objects.map(MapShape.PROXY_OPTIONS).update(SetupWriter.intSegment(proxy, arena), options(arena));
            }
            updateListeners(objects.map(MapShape.SERVICES), arena);
            access(objects.map(MapShape.ACCESS_LISTS), arena);
        }
    }

    private MemorySegment options(Arena arena) {
        MemorySegment struct = PoolAbi.ProxyOptions.LAYOUT.allocate(arena);
        PoolAbi.ProxyOptions.ESTABLISHED_TIMEOUT_SEC.set(struct, options.establishedSeconds());
        PoolAbi.ProxyOptions.UDP_TIMEOUT_SEC.set(struct, options.udpSeconds());
        PoolAbi.ProxyOptions.PERSISTENCE_GROUP.set(struct, options.persistenceGroup());
        PoolAbi.ProxyOptions.PERSISTENCE_TIMEOUT_SEC.set(struct, options.persistenceSeconds());
        PoolAbi.ProxyOptions.PERSISTENCE_PREFIX.set(struct, 0, options.prefixV4());
        PoolAbi.ProxyOptions.PERSISTENCE_PREFIX.set(struct, 1, options.prefixV6());
        PoolAbi.ProxyOptions.RESETS_IDLE.set(struct, options.resetsIdle() ? 1 : 0);
        return struct;
    }

    private void updateListeners(BpfMap map, Arena arena) {
        nonzeroEntries(map, arena).forEach((key, service) -> {
            boolean isTcp = ServiceAbi.ServiceKey.PROTOCOL.get(key) == Transport.TCP;
            ServiceAbi.Service.FLAGS.set(
                    service,
                    ServiceAbi.Service.FLAGS.get(service) | (isTcp ? flags & ~Flag.PER_DATAGRAM.bit() : flags));
            ServiceAbi.Service.RETRIES.set(service, isTcp ? retries : 0);
            ServiceAbi.Service.OPTIONS.slice(service, 0).copyFrom(options(arena));
            map.update(key, service);
        });
    }

    private void access(BpfMap map, Arena arena) {
        DataPathTables.deleteAll(map);
        access.forEach((prefix, isAllowed) -> {
            MemorySegment key = PoolAbi.AccessKey.LAYOUT.allocate(arena);
            PoolAbi.AccessKey.PREFIX_LENGTH.set(key, 96 + prefix.prefixLength());
            PoolAbi.AccessKey.FAMILY.set(
                    key, Addresses.familyCode(prefix.address().family()));
            Addresses.put(PoolAbi.AccessKey.CLIENT, key, prefix.address());
            map.update(key, SetupWriter.intSegment(isAllowed ? 1 : 0, arena));
        });
    }

    /** Resets the load balancing state before a test switches to new options. */
    static void clearState(BpfObjects objects, Pooling next) {
        DataPathTables.deleteAll(objects.map(MapShape.PERSISTENCE));
        if (next.equals(NONE)) {
            BpfObjectCache.clear(objects.map(MapShape.LOADS));
        } else {
            clearExceptPersistence(objects);
        }
    }

    /**
     * Clears all load balancing state except session persistence. Afterwards, only persistence can tie a client to its
     * previous target.
     */
    static void clearExceptPersistence(BpfObjects objects) {
        Stream.of(MapShape.TURNS, MapShape.LOADS, MapShape.FIRST_CHOICES, MapShape.SAVED_SYNS)
                .map(objects::map)
                .forEach(BpfObjectCache::clear);
    }

    /** Returns the map's entries that have a nonzero value. */
    private static Map<MemorySegment, MemorySegment> nonzeroEntries(BpfMap map, Arena arena) {
        Map<MemorySegment, MemorySegment> entries = new HashMap<>();
        MemorySegment zero = arena.allocate(map.valueSize(), 8);
        map.forEach((key, value) -> {
            if (value.mismatch(zero) >= 0) {
                entries.put(
                        arena.allocate(key.byteSize(), 8).copyFrom(key),
                        arena.allocate(value.byteSize(), 8).copyFrom(value));
            }
        });
        return entries;
    }
}
