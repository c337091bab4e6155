package io.weir.bench;

import io.weir.linux.bpf.BpfMap;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Opens the BPF maps that Weir has pinned under the bpffs directory {@code root}. */
record PinnedMaps(Path root) {

    BpfMap open(String name) throws IOException {
        return BpfMap.open(paths().stream()
                .filter(pin -> pin.getFileName().toString().equals(name))
                .findFirst()
                .orElseThrow());
    }

    /** Opens all maps and returns them by name. The caller closes them. */
    Map<String, BpfMap> openAll() throws IOException {
        Map<String, BpfMap> maps = new HashMap<>();
        for (Path pin : paths()) {
            maps.put(pin.getFileName().toString(), BpfMap.open(pin));
        }
        return maps;
    }

    List<Path> paths() throws IOException {
        try (Stream<Path> directories = Files.list(root)) {
            Path maps = directories
                    .filter(path -> path.getFileName().toString().matches("[0-9a-f]{12}"))
                    .findFirst()
                    .orElseThrow();
            try (Stream<Path> files = Files.list(maps)) {
                return files.toList();
            }
        }
    }
}
