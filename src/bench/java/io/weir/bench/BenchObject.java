package io.weir.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.weir.dataplane.abi.MapShape;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Btf;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

final class BenchObject implements AutoCloseable {

    private final Btf btf;
    private final Map<String, BpfMap> maps = new HashMap<>();
    private final Map<String, BpfProgram> programs = new HashMap<>();

    private BenchObject(byte[] elf) {
        this.btf = Btf.ofObject(elf);
    }

    static BenchObject load(String name, String... programs) {
        return load(name, Map.of(), Map.of(), programs);
    }

    /**
     * Loads a BPF object by name.
     *
     * @param sizes overrides for max_entries, by map name
     * @param shared existing maps to reuse instead of creating new ones, by map name
     * @param programs the names of the programs that the caller will use
     */
    static BenchObject load(String name, Map<String, Integer> sizes, Map<String, BpfMap> shared, String... programs) {
        return load(name, read(name), sizes, shared, programs);
    }

    /** Loads a BPF object from the bytes of its file. */
    static BenchObject load(
            String name, byte[] elf, Map<String, Integer> sizes, Map<String, BpfMap> shared, String... programs) {
        BenchObject loaded = new BenchObject(elf);
        try (BpfObject object = BpfObject.open(name, elf)) {
            sizes.forEach((map, entries) -> object.map(map).maxEntries(entries));
            shared.forEach((map, existing) -> object.map(map).reuse(existing));
            // Make the BPF global variable settings_value an alias for the shared settings map. Older Weir releases do
            // not have this variable.
            if (shared.containsKey(MapShape.SETTINGS) && new String(elf, ISO_8859_1).contains("settings_value")) {
                object.globalVariables().reuse(shared.get(MapShape.SETTINGS));
            }
            object.load();
            for (Btf.MapDeclaration map : loaded.btf.maps()) {
                loaded.maps.put(map.name(), object.map(map.name()).loaded());
            }
            for (String program : programs) {
                loaded.programs.put(program, object.program(program).loaded());
            }
            return loaded;
        } catch (RuntimeException failed) {
            loaded.close();
            throw failed;
        }
    }

    /** The maps that an object declares. */
    static List<Btf.MapDeclaration> maps(String name) {
        return Btf.ofObject(read(name)).maps();
    }

    BpfMap map(String name) {
        return maps.get(name);
    }

    BpfProgram program(String name) {
        return programs.get(name);
    }

    StructMemory struct(String type, MemorySegment memory) {
        return StructMemory.of(btf, type, memory);
    }

    int sizeOf(String type) {
        return btf.struct(type).orElseThrow().size();
    }

    @Override
    public void close() {
        List.copyOf(programs.values()).forEach(BpfProgram::close);
        List.copyOf(maps.values()).forEach(BpfMap::close);
    }

    static byte[] read(String name) {
        String resource = "/bench-bpf/" + name + ".bpf.o";
        try (InputStream stream = BenchObject.class.getResourceAsStream(resource)) {
            if (stream == null) {
                throw new IllegalStateException("the benchmarks are not built: no " + resource + " on the class path");
            }
            return stream.readAllBytes();
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
