package io.weir.dataplane.abi;

import io.weir.linux.bpf.Btf;
import java.util.List;

/** Provides the types and maps declared in {@code bpf/abi/}, and encodes packed values such as MAC keys. */
public final class Abi {

    public static final int PORT_BITS = 4;
    public static final int PORTS_PER_WORD = Long.SIZE / PORT_BITS;

    /**
     * The hash of the shared structs, enums and maps. It names the directory of pinned maps, so an upgrade copies the
     * maps if the hash has changed, and otherwise reuses them. Computing the hash would delay every start, so
     * only the tests and the package's build verify it, with {@link AbiCheck}.
     */
    public static final String HASH = "04980a8657a1";

    /** The BPF object that declares all shared types and maps. */
    public static final String OBJECT = "weir_abi";

    /** The BTF of all shared structs, enums and maps. */
    static final Btf TYPES = Btf.ofObject(ObjectFiles.read(OBJECT));

    private static final List<Btf.MapDeclaration> MAPS = TYPES.maps();

    /** The maps that exist only if SNI routes are used. They are declared in bpf/abi/hello_maps.h. */
    private static final List<String> SNI_MAPS = List.of(
            MapShape.HELLO_SETS,
            MapShape.HELLOS,
            MapShape.ROUTE_MARKS,
            MapShape.TARGET_OPTIONS,
            MapShape.HELLO_SCRATCH);

    private Abi() {}

    /** Returns the maps that every data path has. A map's pin has the same name as the map. */
    public static List<Btf.MapDeclaration> maps() {
        return MAPS.stream().filter(map -> !SNI_MAPS.contains(map.name())).toList();
    }

    public static List<Btf.MapDeclaration> mapsWithSni() {
        return MAPS;
    }

    /** Builds a key for the BPF map {@code local_macs}. {@code mac} holds the MAC address in little-endian order. */
    public static long localMacKey(int interfaceIndex, long mac) {
        return mac | (long) interfaceIndex << 48;
    }

    public static int localMacSlot(int interfaceIndex) {
        return interfaceIndex % NodeAbi.LOCAL_MAC_SLOTS;
    }

    /** Writes a proxy's number, which takes three bytes, into a {@code struct flow_order}. */
    public static void writeProxy(byte[] command, int number) {
        int offset = FlowCommandAbi.FlowOrder.PROXY.offset();
        command[offset] = (byte) number;
        command[offset + 1] = (byte) (number >>> 8);
        command[offset + 2] = (byte) (number >>> 16);
    }
}
