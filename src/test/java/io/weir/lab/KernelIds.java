package io.weir.lab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfMap;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;

/** The kernel IDs of Weir's pinned BPF maps and links, and of all programs that use those maps. */
record KernelIds(Set<Integer> maps, Set<Integer> programs, Set<Integer> links) {

    private static final ObjectMapper JSON = new ObjectMapper();

    /**
     * Collects the IDs of the BPF objects that are pinned under a directory. Avoids running bpftool once per object,
     * which would be slow.
     */
    static KernelIds pinnedUnder(Path pins) throws IOException {
        KernelIds ids = new KernelIds(new HashSet<>(), new HashSet<>(), new HashSet<>());
        try (Stream<Path> paths = Files.walk(pins)) {
            paths.filter(path -> !Files.isDirectory(path)).forEach(ids::add);
        }
        for (JsonNode program : show("prog")) {
            if (program.path("map_ids").valueStream().anyMatch(map -> ids.maps.contains(map.asInt()))) {
                ids.programs.add(program.path("id").asInt());
            }
        }
        return ids;
    }

    private void add(Path pin) {
        if (pin.getParent().endsWith("links")) {
            try (BpfLink link = BpfLink.open(pin)) {
                links.add(link.info().id());
                programs.add(link.info().programId());
            }
        } else {
            try (BpfMap map = BpfMap.open(pin)) {
                maps.add(map.info().id());
            }
        }
    }

    /** Whether the kernel has freed all of these BPF objects. The kernel frees unused objects after a short delay. */
    boolean areFreed() {
        return noneExists("prog", programs) && noneExists("link", links) && noneExists("map", maps);
    }

    private static boolean noneExists(String kind, Set<Integer> ids) {
        return show(kind)
                .valueStream()
                .noneMatch(object -> ids.contains(object.path("id").asInt()));
    }

    private static JsonNode show(String kind) {
        try {
            return JSON.readTree(Run.command("bpftool", "-j", kind, "show"));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
