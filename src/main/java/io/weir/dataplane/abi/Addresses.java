package io.weir.dataplane.abi;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import java.lang.foreign.MemorySegment;
import java.util.Optional;

/** Converts addresses to and from four 32-bit words in network byte order. IPv4 uses only the first word. */
public final class Addresses {

    private Addresses() {}

    public static void write(MemorySegment struct, Field field, IpAddress address) {
        if (address.family() == IpAddress.Family.V4) {
            field.set(struct, 0, address.low());
            for (int i = 1; i < field.count(); i++) {
                field.set(struct, i, 0);
            }
        } else {
            field.set(struct, 0, address.high() >>> 32);
            field.set(struct, 1, address.high());
            field.set(struct, 2, address.low() >>> 32);
            field.set(struct, 3, address.low());
        }
    }

    public static void write(MemorySegment struct, Field field, Field family, IpAddress address) {
        write(struct, field, address);
        family.set(struct, number(address.family()));
    }

    /** Encodes an address as a {@code struct own_address}. */
    public static MemorySegment ownAddress(IpAddress address) {
        MemorySegment struct = NodeAbi.OwnAddress.LAYOUT.allocate();
        write(struct, NodeAbi.OwnAddress.ADDRESS, NodeAbi.OwnAddress.FAMILY, address);
        return struct;
    }

    public static IpAddress read(MemorySegment struct, Field field, Field family) {
        return read(struct, field, family(family.getInt(struct)));
    }

    public static Optional<IpAddress> find(MemorySegment struct, Field field, Field family) {
        return family.get(struct) == BaseAbi.FAMILY_ANY ? Optional.empty() : Optional.of(read(struct, field, family));
    }

    public static IpAddress read(MemorySegment struct, Field field, IpAddress.Family family) {
        if (family == IpAddress.Family.V4) {
            return new IpAddress(family, 0, field.get(struct, 0));
        }
        return new IpAddress(
                family,
                field.get(struct, 0) << 32 | field.get(struct, 1),
                field.get(struct, 2) << 32 | field.get(struct, 3));
    }

    public static Flow.Peer peer(MemorySegment struct, Field address, Field port, IpAddress.Family family) {
        return new Flow.Peer(read(struct, address, family), port.getInt(struct));
    }

    public static int number(IpAddress.Family family) {
        return family == IpAddress.Family.V4 ? BaseAbi.FAMILY_V4 : BaseAbi.FAMILY_V6;
    }

    public static IpAddress.Family family(int number) {
        return number == BaseAbi.FAMILY_V6 ? IpAddress.Family.V6 : IpAddress.Family.V4;
    }
}
