// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.dataplane.abi.ServiceAbi;
import io.weir.dataplane.flows.KernelPersistence;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.flow.persistence.PersistenceEntry;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;

/** Sets up the BPF maps to measure one balancing option, such as round robin, on a listener with eight targets. */
record PoolTables(WeirTables tables, Driver driver, int hz) {

    private static final Addresses ADDRESSES = Addresses.V4;
    private static final int TARGETS = 8;
    private static final int FIRST_TARGET = 2;
    private static final int SOURCES = 16;
    private static final int SLOTS = 4096;
    private static final int PERSISTENCE_SECONDS = 3600;

    /** The balancing options to measure, with their names in the report. */
    enum Option {
        NONE("none", 0),
        ROUND_ROBIN("round robin", Flag.ROUND_ROBIN.bit()),
        LEAST_CONNECTIONS("least connections", Flag.LEAST.bit()),
        LEAST_WEIGHTED("least, weighted", Flag.LEAST.bit()),
        MAX_CONNECTIONS("max-connections", 0),
        RETRIES("retries", 0),
        STORED("stored persistence", Flag.STORED.bit() | Flag.PERSISTENT.bit()),
        /** Each client is stored with the target that its hash selects, as in a group that never changed. */
        STORED_AS_HASHED("stored as hashed", STORED.flags),
        STORED_ROUND_ROBIN("stored, round robin", Flag.STORED.bit() | Flag.ROUND_ROBIN.bit()),
        FEW_DENIED("deny 10", Flag.ACCESS.bit()),
        MANY_DENIED("deny 100,000", Flag.ACCESS.bit());

        final String label;
        private final int flags;

        Option(String label, int flags) {
            this.label = label;
            this.flags = flags;
        }

        boolean isLeastConnections() {
            return (flags & Flag.LEAST.bit()) != 0;
        }

        boolean isStored() {
            return (flags & Flag.STORED.bit()) != 0;
        }
    }

    /** Writes a TCP listener with the given balancing option to the BPF maps. The mode is NAT or full NAT. */
    void write(Option option, Mode mode) {
        try (Arena arena = Arena.ofConfined()) {
            writeTargets(option == Option.LEAST_WEIGHTED);
            writeListener(option, mode, arena);
            switch (option) {
                case MAX_CONNECTIONS -> writeLimits();
                case STORED, STORED_ROUND_ROBIN -> writePersistence(client -> client);
                case STORED_AS_HASHED -> writePersistence(PoolTables::hashedSlot);
                case FEW_DENIED -> deny(10, arena);
                case MANY_DENIED -> deny(100_000, arena);
                default -> {}
            }
        }
    }

    /** Writes a TCP and a UDP listener in the given forwarding mode. The UDP listener has {@code :per-datagram}. */
    void writePerDatagram(Mode mode) {
        writeTargets(false);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment service = ServiceAbi.Service.LAYOUT.allocate(arena);
            int flags = applyMode(mode, service);
            ServiceAbi.Service.FLAGS.set(service, flags);
            tables.writeService(ADDRESSES, WeirTables.TCP, service);
            ServiceAbi.Service.FLAGS.set(service, flags | Flag.PER_DATAGRAM.bit());
            tables.writeService(ADDRESSES, WeirTables.UDP, service);
        }
    }

    /** Returns the listener flags for {@code mode}. For full NAT, also adds source addresses to {@code service}. */
    private int applyMode(Mode mode, MemorySegment service) {
        int flags = Flag.HAS_VIP.bit() | (mode == Mode.DSR ? Flag.DSR.bit() : 0);
        if (mode == Mode.FULL_NAT) {
            flags |= Flag.FULL_NAT.bit();
            tables.addSources(ADDRESSES, SOURCES);
            ServiceAbi.Service.SOURCE_COUNTS.set(service, 0, SOURCES);
            IntStream.range(0, SOURCES).forEach(n -> ServiceAbi.Service.SOURCES.set(service, n, 1 + n));
        }
        return flags;
    }

    private void writeTargets(boolean isWeighted) {
        try (MappedArray slots = tables.map(MapShape.SLOTS).map();
                MappedArray members = tables.map(MapShape.MEMBERS).map();
                MappedArray groups = tables.map(MapShape.GROUPS).map()) {
            members.writeShorts(0, (short) TARGETS, (short) 0);
            for (int n = 0; n < TARGETS; n++) {
                tables.writeEndpoint(FIRST_TARGET + n, ADDRESSES, Addresses.TARGET_PORT + n);
                members.writeShorts(2 + n, (short) (FIRST_TARGET + n));
                members.writeShorts(2 + TARGETS + n, (short) (isWeighted ? 1 + n % 2 : 0)); // see MemberLists
            }
            for (int slot = 0; slot < SLOTS; slot++) {
                slots.writeShorts(slot, (short) (FIRST_TARGET + slot % TARGETS));
            }
            groups.writeLong(0, 0, (long) SLOTS << 32);
        }
    }

    private void writeListener(Option option, Mode mode, Arena arena) {
        MemorySegment service = ServiceAbi.Service.LAYOUT.allocate(arena);
        ServiceAbi.Service.FLAGS.set(service, applyMode(mode, service) | option.flags);
        ServiceAbi.Service.RETRIES.set(service, option == Option.RETRIES ? 2 : 0);
        if (option.isStored()) {
            MemorySegment options = ServiceAbi.Service.OPTIONS.slice(service, 0);
            PoolAbi.ProxyOptions.PERSISTENCE_TIMEOUT_SEC.set(options, PERSISTENCE_SECONDS);
            PoolAbi.ProxyOptions.PERSISTENCE_PREFIX.set(options, 0, Integer.SIZE);
            try (MappedArray settings = tables.map(MapShape.SETTINGS).map()) {
                settings.writeInt(0, NodeAbi.Settings.PROXY_OPTIONS.offset(), 1); // as a node with this listener does
            }
        }
        tables.writeService(ADDRESSES, WeirTables.TCP, service);
    }

    private void writeLimits() {
        try (MappedArray loads = tables.map(MapShape.LOADS).map();
                MappedArray settings = tables.map(MapShape.SETTINGS).map()) {
            IntStream.range(0, TARGETS)
                    .forEach(n -> loads.writeInt(FIRST_TARGET + n, PoolAbi.Load.LIMIT.offset(), 1 << 24));
            settings.writeInt(0, NodeAbi.Settings.FLAGS.offset(), NodeAbi.SETTINGS_LIMIT_CONNECTIONS);
        }
    }

    /** Creates session persistence entries for the first 50,000 client addresses. */
    private void writePersistence(IntUnaryOperator slotOfClient) {
        new KernelPersistence(tables.map(MapShape.PERSISTENCE), new Jiffies(hz), driver::jiffies)
                .merge(IntStream.range(0, 50_000)
                        .mapToObj(client -> new PersistenceEntry(
                                new PersistenceEntry.Key(
                                        0,
                                        Cidr.of(IpAddress.ofBytes(ADDRESSES.clientOf(client << Addresses.PORT_BITS)))),
                                Optional.of(new Endpoint(
                                        IpAddress.ofBytes(ADDRESSES.target()),
                                        Optional.empty(),
                                        Addresses.TARGET_PORT + slotOfClient.applyAsInt(client) % TARGETS)),
                                Duration.ZERO,
                                Duration.ofSeconds(PERSISTENCE_SECONDS)))
                        .toList());
    }

    /** Follows {@code flow_hash()} in {@code bpf/select/maglev.h}. */
    private static int hashedSlot(int client) {
        long address = IpAddress.ofBytes(ADDRESSES.clientOf(client << Addresses.PORT_BITS))
                .low();
        long mixed = (0x9e3779b97f4a7c15L ^ address) * 0xbf58476d1ce4e5b9L;
        long hash = (mixed ^ mixed >>> 32) * 0x94d049bb133111ebL >>> 32;
        return (int) (hash * SLOTS >>> 32);
    }

    /** Adds random /24 networks to the deny list. None of them contains a client of the benchmark. */
    private void deny(int prefixes, Arena arena) {
        MemorySegment key = PoolAbi.AccessKey.LAYOUT.allocate(arena);
        PoolAbi.AccessKey.FAMILY.set(key, ADDRESSES.family());
        PoolAbi.AccessKey.PREFIX_LENGTH.set(key, 96);
        tables.map(MapShape.ACCESS_LISTS).update(key, arena.allocateFrom(JAVA_INT, 1));
        PoolAbi.AccessKey.PREFIX_LENGTH.set(key, 96 + 24);
        MemorySegment denied = arena.allocate(JAVA_INT);
        int clients = ByteBuffer.wrap(ADDRESSES.client()).getInt() >>> 20;
        new Random(1)
                .ints()
                .filter(network -> network >>> 20 != clients)
                .limit(prefixes)
                .forEach(network -> {
                    PoolAbi.AccessKey.CLIENT.set(key, 0, Integer.toUnsignedLong(network & ~0xff));
                    tables.map(MapShape.ACCESS_LISTS).update(key, denied);
                });
    }
}
