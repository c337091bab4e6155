package io.weir.dataplane.abi;

import io.weir.engine.DataplaneException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The compiled BPF objects. {@code elf} holds the content of each object by name, in load order. */
public record ObjectFiles(Map<String, byte[]> elf) {

    public static final List<String> NAMES = List.of("weir_xdp", "weir_tc", "weir_expire", "weir_order", "weir_hello");

    /** Reads this build's BPF objects from the class path. */
    public static ObjectFiles shipped() {
        Map<String, byte[]> elf = new LinkedHashMap<>();
        NAMES.forEach(name -> elf.put(name, read(name)));
        return new ObjectFiles(elf);
    }

    public static byte[] read(String name) {
        String resource = "/bpf/" + name + ".bpf.o";
        try (InputStream stream = ObjectFiles.class.getResourceAsStream(resource)) {
            if (stream == null) {
                throw new DataplaneException(
                        "the BPF object " + resource + " is not on the class path: rebuild weir", 0);
            }
            return stream.readAllBytes();
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
