package io.weir.dataplane.abi;

import io.weir.engine.DataplaneException;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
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

    public static ObjectFiles bundled() {
        return new ObjectFiles(NAMES, Map.of());
    }

    public byte[] elf(String name) {
        return replacements.containsKey(name) ? replacements.get(name) : read(name);
    }

    public static byte[] read(String name) {
        String resource = "/bpf/" + name + ".bpf.o";
        URL url = ObjectFiles.class.getResource(resource);
        if (url == null) {
            throw new DataplaneException("the BPF object " + resource + " is not on the class path: rebuild weir", 0);
        }
        try {
            URLConnection connection = url.openConnection();
            try (InputStream stream = connection.getInputStream()) {
                // Read into an array of the exact size. readAllBytes() would allocate and copy these megabytes twice.
                byte[] elf = new byte[connection.getContentLength()];
                new DataInputStream(stream).readFully(elf);
                return elf;
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
