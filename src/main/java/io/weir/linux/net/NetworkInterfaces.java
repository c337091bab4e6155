package io.weir.linux.net;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import io.weir.linux.Descriptor;
import io.weir.linux.KernelException;
import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * The network interfaces in the network namespace of the calling thread. They are read by ioctl, not from
 * /sys/class/net. That directory shows the namespace in which sysfs was mounted, which may be a different one.
 */
public final class NetworkInterfaces {

    /** The hardware type of Ethernet interfaces (linux/if_arp.h). */
    public static final int ARPHRD_ETHER = 1;

    public static final int ARPHRD_LOOPBACK = 772;

    private static final int NAME_BYTES = 16;
    private static final int REQUEST_BYTES = 40;
    private static final int SIOCGIFFLAGS = 0x8913;
    private static final int SIOCETHTOOL = 0x8946;
    private static final int ETHTOOL_GDRVINFO = 3;
    private static final int ETHTOOL_GFLAGS = 0x25;
    private static final int ETH_FLAG_RXVLAN = 1 << 8;
    private static final int ETH_FLAG_LRO = 1 << 15;
    private static final int DRIVER_INFO_BYTES = 196;

    private static final NativeFunction TO_INDEX = NativeFunction.libc("if_nametoindex", JAVA_INT, ADDRESS);
    private static final NativeFunction TO_NAME = NativeFunction.libc("if_indextoname", ADDRESS, JAVA_INT, ADDRESS);
    private static final NativeFunction IOCTL = NativeFunction.libc("ioctl", JAVA_INT, JAVA_INT, JAVA_LONG, ADDRESS);

    private NetworkInterfaces() {}

    public static OptionalInt index(String name) {
        long index = TO_INDEX.callErrno(name);
        return index > 0 ? OptionalInt.of((int) index) : OptionalInt.empty();
    }

    public static Optional<String> name(int index) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment name = arena.allocate(NAME_BYTES);
            TO_NAME.checkErrno("getting the name of interface " + index, index, name);
            return Optional.of(name.getString(0));
        } catch (KernelException absent) {
            return Optional.empty();
        }
    }

    public static Map<String, Integer> all() {
        Map<String, Integer> indices = new LinkedHashMap<>();
        NetworkLink.all().forEach(link -> indices.put(link.name(), link.index()));
        return indices;
    }

    /** Whether the interface exists, is up and has a carrier. */
    public static boolean isUp(String name) {
        MemorySegment request = request(name);
        return ioctl(SIOCGIFFLAGS, request) && (request.get(JAVA_SHORT, NAME_BYTES) & NetworkLink.IFF_RUNNING) != 0;
    }

    /** Returns an interface's driver name from ethtool, such as "virtio_net"; empty if there is none, as for lo. */
    public static Optional<String> driver(String name) {
        return ethtool(name, ETHTOOL_GDRVINFO, DRIVER_INFO_BYTES)
                .map(info -> info.asSlice(4, 32).getString(0));
    }

    /** Whether the NIC strips VLAN tags from received frames, so that XDP programs do not see them. */
    public static boolean stripsVlanTags(String name) {
        return (offloads(name) & ETH_FLAG_RXVLAN) != 0;
    }

    /** Whether the NIC has large receive offload (LRO) enabled, which merges received segments irreversibly. */
    public static boolean hasLro(String name) {
        return (offloads(name) & ETH_FLAG_LRO) != 0;
    }

    /** The enabled offloads, as ETH_FLAG_* of linux/ethtool.h; 0 if the driver reports none. */
    public static int offloads(String name) {
        return ethtool(name, ETHTOOL_GFLAGS, 8)
                .map(value -> value.get(JAVA_INT, 4))
                .orElse(0); // 8 is the size of struct ethtool_value, and 4 the offset of its data
    }

    /** Runs an ethtool command, and returns a copy of the resulting struct; empty if the driver refuses. */
    private static Optional<MemorySegment> ethtool(String name, int command, int structBytes) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment struct = arena.allocate(structBytes, 8);
            struct.set(JAVA_INT, 0, command);
            MemorySegment request = request(name);
            request.set(ADDRESS, NAME_BYTES, struct);
            return ioctl(SIOCETHTOOL, request)
                    ? Optional.of(MemorySegment.ofArray(struct.toArray(JAVA_INT)))
                    : Optional.empty();
        }
    }

    /** Returns a {@code struct ifreq} for the interface. */
    private static MemorySegment request(String name) {
        byte[] text = name.getBytes(StandardCharsets.UTF_8);
        if (text.length >= NAME_BYTES) {
            throw new IllegalArgumentException("'" + name + "' is too long for an interface: 15 characters at most");
        }
        return NativeFunction.struct(REQUEST_BYTES).copyFrom(MemorySegment.ofArray(text));
    }

    /** Returns whether the call succeeded. */
    private static boolean ioctl(long command, MemorySegment request) {
        try (Descriptor socket = Libc.socket("opening a socket", Libc.AF_INET, Libc.SOCK_DGRAM_CLOEXEC, 0)) {
            return IOCTL.callErrno(socket.number(), command, request) >= 0;
        }
    }
}
