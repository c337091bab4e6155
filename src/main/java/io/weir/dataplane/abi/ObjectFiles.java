package io.weir.dataplane.abi;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;

import io.weir.engine.DataplaneException;
import io.weir.linux.Libc;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.net.URL;
import java.net.URLConnection;
import java.util.List;
import java.util.Map;

/**
 * The compiled BPF objects. They are read from the class path on every use, because caching them would take 7 MB of
 * heap.
 *
 * @param names the objects' names, in load order
 * @param replacements contents to use instead of the files on the class path, by name
 */
public record ObjectFiles(List<String> names, Map<String, byte[]> replacements) {

    public static final List<String> NAMES = List.of("weir_xdp", "weir_tc", "weir_expire", "weir_order", "weir_hello");

    private static final int BUFFER_BYTES = 64 << 10;

    public static ObjectFiles bundled() {
        return new ObjectFiles(NAMES, Map.of());
    }

    /** Reads an object into native memory. On the heap, its megabytes would trigger garbage collections. */
    public MemorySegment elf(String name, Arena arena) {
        if (replacements.containsKey(name)) {
            return arena.allocateFrom(JAVA_BYTE, replacements.get(name));
        }
        try {
            URLConnection connection = resource(name).openConnection();
            MemorySegment elf = Libc.allocate(connection.getContentLength(), arena);
            byte[] buffer = new byte[BUFFER_BYTES];
            try (DataInputStream stream = new DataInputStream(connection.getInputStream())) {
                for (long offset = 0; offset < elf.byteSize(); offset += buffer.length) {
                    int length = (int) Math.min(buffer.length, elf.byteSize() - offset);
                    stream.readFully(buffer, 0, length);
                    MemorySegment.copy(buffer, 0, elf, JAVA_BYTE, offset, length);
                }
            }
            return elf;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static byte[] read(String name) {
        try (InputStream stream = resource(name).openStream()) {
            return stream.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static URL resource(String name) {
        String path = "/bpf/" + name + ".bpf.o";
        URL url = ObjectFiles.class.getResource(path);
        if (url == null) {
            throw new DataplaneException("the BPF object " + path + " is not on the class path: rebuild weir", 0);
        }
        return url;
    }
}
