package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BOOLEAN;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.KernelException;
import io.weir.linux.Libbpf;
import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * A compiled BPF object file. The caller opens it, configures its maps and programs ({@link #map}, {@link #program}),
 * loads it, gets descriptors for the maps and programs that it needs, and closes it. This class is not thread-safe.
 */
public final class BpfObject implements AutoCloseable {

    // The size and field offsets of libbpf's struct bpf_object_open_opts.
    private static final int OPTIONS_BYTES = 80;
    private static final int OBJECT_NAME = 8;
    private static final int BTF_PATH = 48;
    private static final int LOG_BUFFER = 56;
    private static final int LOG_SIZE = 64;

    /**
     * The size of the verifier's log buffer: the largest that even old kernels (Linux 5.1) accept. A smaller buffer
     * could lose the error message at the end of the log, because kernels before 6.4 cut off a log that does not fit.
     */
    private static final int LOG_BYTES = (1 << 24) - 1;

    private static final NativeFunction OPEN =
            NativeFunction.libbpfPointer("bpf_object__open_mem", ADDRESS, JAVA_LONG, ADDRESS);
    private static final NativeFunction LOAD = NativeFunction.libbpfInt("bpf_object__load", ADDRESS);
    private static final NativeFunction CLOSE = NativeFunction.libbpfInt("bpf_object__close", ADDRESS);
    private static final NativeFunction FIND_MAP =
            NativeFunction.libbpfPointer("bpf_object__find_map_by_name", ADDRESS, ADDRESS);
    private static final NativeFunction NEXT_MAP =
            NativeFunction.libbpfPointer("bpf_object__next_map", ADDRESS, ADDRESS);
    private static final NativeFunction MAP_NAME = NativeFunction.libbpfPointer("bpf_map__name", ADDRESS);
    private static final NativeFunction FIND_PROGRAM =
            NativeFunction.libbpfPointer("bpf_object__find_program_by_name", ADDRESS, ADDRESS);

    private final Arena arena;
    private final String name;
    private final MemorySegment object;
    private final MemorySegment log;

    private BpfObject(Arena arena, String name, MemorySegment elf, Optional<String> kernelTypes) {
        this.arena = arena;
        this.name = name;
        this.log = Libc.allocate(LOG_BYTES, arena);
        MemorySegment options = Libbpf.options(OPTIONS_BYTES);
        options.set(ADDRESS, OBJECT_NAME, arena.allocateFrom(name));
        kernelTypes.ifPresent(path -> options.set(ADDRESS, BTF_PATH, arena.allocateFrom(path)));
        options.set(ADDRESS, LOG_BUFFER, log);
        options.set(JAVA_LONG, LOG_SIZE, LOG_BYTES);
        MemorySegment bytes = NativeFunction.offHeap(elf, arena);
        this.object = (MemorySegment) OPEN.checkErrno("opening the BPF object " + name, bytes, elf.byteSize(), options);
    }

    /** Opens a compiled BPF object file and gives it a name. The kernel truncates the name to 15 characters. */
    public static BpfObject open(String name, byte[] elf) {
        return open(name, MemorySegment.ofArray(elf), Optional.empty());
    }

    /**
     * @param elf the file's contents; native memory must stay allocated until the object is closed
     * @param kernelTypes the BTF file for CO-RE relocations; by default, the kernel's BTF
     */
    public static BpfObject open(String name, MemorySegment elf, Optional<String> kernelTypes) {
        Arena arena = Arena.ofConfined();
        try {
            return new BpfObject(arena, name, elf, kernelTypes);
        } catch (RuntimeException failure) {
            arena.close();
            throw failure;
        }
    }

    /**
     * Returns a copy of an object file with the section {@code xdp.frags} renamed to {@code xdp}. For {@code
     * xdp.frags}, libbpf always sets the multi-buffer flag, which kernels before 5.18 refuse.
     */
    public static MemorySegment withoutFragments(MemorySegment elf) {
        byte[] patched = elf.toArray(JAVA_BYTE);
        byte[] name = "xdp.frags\0".getBytes(StandardCharsets.US_ASCII);
        for (int i = 0; i + name.length <= patched.length; i++) {
            if (Arrays.equals(patched, i, i + name.length, name, 0, name.length)) {
                patched[i + "xdp".length()] = 0;
            }
        }
        return MemorySegment.ofArray(patched);
    }

    public ObjectMap map(String mapName) {
        return new ObjectMap(mapName, find(FIND_MAP, "map", mapName));
    }

    /** Returns the maps that the source code declares. libbpf's own maps, such as ".bss", have a dot in their names. */
    @SuppressWarnings("restricted") // a C string has no known length
    public List<ObjectMap> declaredMaps() {
        List<ObjectMap> maps = new ArrayList<>();
        MemorySegment map = NEXT_MAP.pointer(object, MemorySegment.NULL);
        while (map.address() != 0) {
            String mapName =
                    MAP_NAME.pointer(map).reinterpret(Integer.MAX_VALUE).getString(0);
            if (!mapName.contains(".")) {
                maps.add(new ObjectMap(mapName, map));
            }
            map = NEXT_MAP.pointer(object, map);
        }
        return maps;
    }

    /** Returns the map in which libbpf stores the global variables that have no initial value. */
    public ObjectMap globalVariables() {
        return map(".bss");
    }

    public ObjectProgram program(String programName) {
        return new ObjectProgram(programName, find(FIND_PROGRAM, "program", programName));
    }

    private MemorySegment find(NativeFunction function, String kind, String member) {
        String operation = "finding " + kind + " " + member + " in " + name;
        return (MemorySegment) function.checkErrno(operation, object, arena.allocateFrom(member));
    }

    /**
     * Creates the maps and loads the programs. Reused maps are not created again.
     *
     * @throws KernelException with the verifier's output if the kernel rejects the object
     */
    public void load() {
        StringBuilder output = new StringBuilder();
        int result = Libbpf.captureLog(output, () -> LOAD.call(object));
        if (result < 0) {
            String verifierLog = log.getString(0, StandardCharsets.ISO_8859_1);
            throw new KernelException("loading the BPF object " + name, result, output + "\n" + verifierLog);
        }
    }

    /** Closes the object. Maps and programs that are pinned, attached or have another descriptor continue to exist. */
    @Override
    public void close() {
        if (arena.scope().isAlive()) {
            CLOSE.run(object);
            arena.close();
        }
    }

    public record ObjectMap(String name, MemorySegment map) {

        private static final NativeFunction SET_MAX_ENTRIES =
                NativeFunction.libbpfInt("bpf_map__set_max_entries", ADDRESS, JAVA_INT);
        private static final NativeFunction SET_AUTOCREATE =
                NativeFunction.libbpfInt("bpf_map__set_autocreate", ADDRESS, JAVA_BOOLEAN);
        private static final NativeFunction REUSE = NativeFunction.libbpfInt("bpf_map__reuse_fd", ADDRESS, JAVA_INT);
        private static final NativeFunction DESCRIPTOR = NativeFunction.libbpfInt("bpf_map__fd", ADDRESS);

        public void maxEntries(int entries) {
            SET_MAX_ENTRIES.check("setting the size of map " + name, map, entries);
        }

        public void autocreate(boolean enabled) {
            SET_AUTOCREATE.check("setting autocreate of map " + name, map, enabled);
        }

        public void reuse(BpfMap existing) {
            REUSE.check("reusing map " + name, map, existing.descriptor());
        }

        /** Returns the loaded map with a new descriptor, which the caller must close. */
        public BpfMap loaded() {
            return new BpfMap(Libc.duplicate(DESCRIPTOR.check("getting the descriptor of map " + name, map)));
        }
    }

    public record ObjectProgram(String name, MemorySegment program) {

        private static final NativeFunction SET_AUTOLOAD =
                NativeFunction.libbpfInt("bpf_program__set_autoload", ADDRESS, JAVA_BOOLEAN);
        private static final NativeFunction DESCRIPTOR = NativeFunction.libbpfInt("bpf_program__fd", ADDRESS);

        public void autoload(boolean enabled) {
            SET_AUTOLOAD.check("setting autoload of program " + name, program, enabled);
        }

        /** Returns the loaded program with a new descriptor, which the caller must close. */
        public BpfProgram loaded() {
            return new BpfProgram(
                    Libc.duplicate(DESCRIPTOR.check("getting the descriptor of program " + name, program)));
        }
    }
}
