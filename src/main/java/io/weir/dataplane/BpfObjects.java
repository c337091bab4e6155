package io.weir.dataplane;

import io.weir.libbpf.BpfException;
import io.weir.libbpf.BpfMap;
import io.weir.libbpf.BpfObject;
import io.weir.libbpf.BpfProgram;
import io.weir.libbpf.Btf;
import io.weir.libbpf.Errno;
import io.weir.libbpf.ObjectMap;
import io.weir.libbpf.TestRun;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;

/**
 * The loaded data path: the programs of all objects with one shared set of maps. Does not attach or pin anything. For one thread;
 * another one may close it, which waits for a program that is being loaded. Closing it does not affect attached programs or pins.
 */
public final class BpfObjects implements AutoCloseable {

    public static final String XDP = "weir_xdp";
    public static final String XDP_LOCAL = "weir_xdp_local";
    public static final String XDP_GENERIC = "weir_xdp_generic";
    public static final String INGRESS = "weir_ingress";
    public static final String EGRESS = "weir_egress";
    public static final String WAIT = "weir_wait";
    public static final String EXPIRE = "weir_expire";
    public static final String ORDER = "weir_order";
    public static final String HELLO = "weir_hello";
    public static final String TICK = "weir_tick";

    /** An object that is not looked at before one of its programs is asked for: its own maps are large. */
    private static final String HELLO_OBJECT = "weir_hello";

    /**
     * An object whose programs are loaded when they are asked for. An interface needs one of them or none, and the kernel takes longer to
     * verify each than the rest of a start takes.
     */
    private static final String BY_NEED = "weir_xdp";

    private static final Map<String, List<String>> PROGRAMS = Map.of(
            BY_NEED,
            List.of(XDP, XDP_LOCAL, XDP_GENERIC),
            "weir_tc",
            List.of(INGRESS, EGRESS, WAIT),
            "weir_expire",
            List.of(EXPIRE),
            "weir_order",
            List.of(ORDER),
            HELLO_OBJECT,
            List.of(HELLO, TICK));

    /** Runs a TC program that ignores its packet, the smallest that the kernel takes. */
    static final TestRun RUN = TestRun.packet(new byte[64]);

    private final Map<String, BpfMap> maps = new ConcurrentHashMap<>();
    private final Map<String, BpfProgram> programs = new LinkedHashMap<>();
    private final ObjectFiles files;
    private final Sizes sizes;
    private boolean isClosed;

    private BpfObjects(ObjectFiles files, Sizes sizes) {
        this.files = files;
        this.sizes = sizes;
    }

    /**
     * Loads all objects with maps of their own.
     *
     * @throws BpfException with the verifier's text if the kernel refuses
     * @throws io.weir.engine.DataplaneException if an object is of another ABI
     */
    public static BpfObjects load(ObjectFiles files, Sizes sizes) {
        return load(files, sizes, Map.of());
    }

    /**
     * Loads all objects.
     *
     * @param existing maps to use instead of new ones; the caller closes them
     */
    public static BpfObjects load(ObjectFiles files, Sizes sizes, Map<String, BpfMap> existing) {
        BpfObjects objects = new BpfObjects(files, sizes);
        try {
            existing.forEach((name, map) -> objects.maps.put(name, map.duplicate()));
            files.elf().forEach((name, elf) -> {
                if (!name.equals(HELLO_OBJECT)) {
                    objects.add(name, elf, name.equals(BY_NEED) ? List.of() : programs(name));
                }
            });
            return objects;
        } catch (RuntimeException failed) {
            objects.close();
            throw failed;
        }
    }

    /** The map with this name in {@code maps.h}. Closed with this object. */
    public BpfMap map(String name) {
        BpfMap map = maps.get(name);
        if (map == null) {
            throw new IllegalArgumentException("there is no map " + name);
        }
        return map;
    }

    /** All maps by name. Closed with this object. */
    Map<String, BpfMap> maps() {
        return Map.copyOf(maps);
    }

    /**
     * The program with this name. Closed with this object.
     *
     * @throws BpfException with the verifier's text if the program is loaded now and the kernel refuses it
     * @throws IllegalStateException if this is closed: a program loaded then would have maps of its own, which nobody fills
     */
    public synchronized BpfProgram program(String name) {
        if (isClosed) {
            throw new IllegalStateException("the data path is closed, so program " + name + " is not there");
        }
        if (!programs.containsKey(name) && programs(BY_NEED).contains(name)) {
            add(BY_NEED, Objects.requireNonNull(files.elf().get(BY_NEED)), List.of(name));
        }
        if (!programs.containsKey(name) && programs(HELLO_OBJECT).contains(name)) {
            add(HELLO_OBJECT, Objects.requireNonNull(files.elf().get(HELLO_OBJECT)), programs(HELLO_OBJECT));
        }
        BpfProgram program = programs.get(name);
        if (program == null) {
            throw new IllegalArgumentException("there is no program " + name);
        }
        return program;
    }

    /**
     * Starts the timer for expiry. Needed after every load, because the timer keeps the old program.
     *
     * @throws BpfException if the kernel does not start it
     */
    public void startExpiry() {
        BpfProgram program = program(EXPIRE);
        ExpiryTimer.start(() -> program.run(RUN).action(), LockSupport::parkNanos);
    }

    private static List<String> programs(String object) {
        return PROGRAMS.getOrDefault(object, List.of());
    }

    /** Makes the object's maps, as far as they are not there yet, and loads these of its programs. */
    private void add(String name, byte[] elf, List<String> wanted) {
        Btf types = Btf.ofObject(elf);
        AbiCheck.require(name, types);
        try {
            load(name, elf, types.maps(), wanted);
        } catch (BpfException refused) {
            if (refused.errno() != Errno.EINVAL || !name.equals(BY_NEED)) {
                throw refused;
            }
            // Kernels before 5.18 have no multi-buffer packets and refuse their flag.
            load(name, BpfObject.withoutFragments(elf), types.maps(), wanted);
        }
    }

    private void load(String name, byte[] elf, List<Btf.MapDeclaration> declarations, List<String> wanted) {
        Map<String, ObjectMap> made = new HashMap<>();
        try (BpfObject object = BpfObject.open(name, elf)) {
            for (Btf.MapDeclaration declared : declarations) {
                ObjectMap map = object.map(declared.name());
                BpfMap known = maps.get(declared.name());
                if (known == null) {
                    sizes.of(declared.name()).ifPresent(map::maxEntries);
                    made.put(declared.name(), map);
                } else {
                    map.reuse(known);
                }
            }
            programs(name).forEach(program -> object.program(program).autoload(wanted.contains(program)));
            object.load();
            made.forEach((mapName, map) -> maps.put(mapName, map.loaded()));
            for (String program : wanted) {
                programs.put(program, object.program(program).loaded());
            }
        }
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        programs.values().forEach(BpfProgram::close);
        maps.values().forEach(BpfMap::close);
        programs.clear();
        maps.clear();
    }
}
