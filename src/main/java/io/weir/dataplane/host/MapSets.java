package io.weir.dataplane.host;

import io.weir.dataplane.abi.Abi;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.files.OwnFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Manages the directories of pinned BPF maps. Each directory holds one set of maps. Its name is the hash of
 * the map layouts (the ABI), plus a suffix for its state. Renaming the directory changes the state atomically.
 *
 * <pre>
 * directory    state                                    recovery after a crash
 * HASH_making  incomplete and unused                    remove it
 * HASH_next    programs are being switched to it        finish the switch
 * HASH         all programs use it                      none needed
 * HASH_old     its flows were copied to another set     remove it
 * </pre>
 */
public record MapSets(Path root) {

    static final String PERMISSIONS = "rwx------";

    private static final String INCOMPLETE = "_making";
    private static final String NEXT = "_next";
    private static final String OLD = "_old";
    private static final Pattern NAME = Pattern.compile("[0-9a-f]{12}(" + INCOMPLETE + "|" + NEXT + "|" + OLD + ")?");

    public static boolean isSet(Path directory) {
        return NAME.matcher(PinDirectory.name(directory)).matches();
    }

    /** Returns the directory of pinned maps that match this build's ABI. */
    public Optional<Path> current() {
        if (Files.isReadable(root) && sets().isEmpty()) {
            return Optional.empty(); // a first start creates its maps while another thread computes the ABI hash
        }
        return Stream.of(next(), active()).filter(Files::isDirectory).findFirst();
    }

    public Opened openCurrent() {
        return new Opened(current().map(MapSets::open).orElse(Map.of()), true);
    }

    /** Lists the map directories left over from another Weir version or an aborted migration. They may hold flows. */
    public List<Path> others() {
        Optional<Path> current = current();
        return sets().stream()
                .filter(set -> !isInStage(set, INCOMPLETE) && !isInStage(set, OLD))
                .filter(set -> !set.equals(current.orElse(root)))
                .toList();
    }

    /** Whether an earlier process began to migrate the flows to this build's maps, but did not finish. */
    public boolean isInterrupted() {
        return current().isPresent() && (Files.isDirectory(next()) || !others().isEmpty());
    }

    public void removeStale() {
        sets().stream()
                .filter(set -> isInStage(set, INCOMPLETE) || isInStage(set, OLD))
                .forEach(PinDirectory::removeDirectory);
    }

    public void create(Map<String, BpfMap> maps) {
        Path unfinished = root.resolve(Abi.HASH + INCOMPLETE);
        KernelErrors.io("cannot create " + unfinished, () -> OwnFiles.directory(unfinished, PERMISSIONS));
        maps.forEach((name, map) -> map.pin(unfinished.resolve(name)));
    }

    public void add(Map<String, BpfMap> maps) {
        maps.forEach((name, map) -> {
            if (!Files.exists(active().resolve(name))) {
                map.pin(active().resolve(name));
            }
        });
    }

    public void markComplete() {
        rename(root.resolve(Abi.HASH + INCOMPLETE), next());
    }

    /** Marks the other map directories as obsolete. Call this after copying their flows to {@link #current}. */
    public void retireOthers() {
        others().forEach(set -> {
            Path old = set.resolveSibling(hash(set) + OLD);
            // After an interrupted migration, an unused directory with this name may already exist.
            PinDirectory.removeDirectory(old);
            rename(set, old);
        });
    }

    /** Marks the new maps as active, by renaming their directory. Call this once all programs use them. */
    public void activate() {
        if (Files.isDirectory(next())) {
            rename(next(), active());
        }
    }

    public static Map<String, BpfMap> open(Path directory) {
        Map<String, BpfMap> maps = new LinkedHashMap<>();
        PinDirectory.children(directory).forEach(pin -> maps.put(PinDirectory.name(pin), BpfMap.open(pin)));
        return maps;
    }

    /** The BPF maps pinned in one directory. {@code isCurrentAbi} is true if their struct layouts match this build. */
    public record Opened(Map<String, BpfMap> maps, boolean isCurrentAbi) implements AutoCloseable {

        public static Opened of(Path set) {
            return new Opened(MapSets.open(set), hash(set).equals(Abi.HASH));
        }

        public BpfMap map(String name) {
            return Objects.requireNonNull(maps.get(name), name);
        }

        @Override
        public void close() {
            maps.values().forEach(BpfMap::close);
        }
    }

    private Path active() {
        return root.resolve(Abi.HASH);
    }

    private Path next() {
        return root.resolve(Abi.HASH + NEXT);
    }

    private List<Path> sets() {
        return PinDirectory.children(root).stream()
                .filter(MapSets::isSet)
                .sorted(Comparator.comparing(set -> isInStage(set, NEXT)))
                .toList();
    }

    private static boolean isInStage(Path set, String stage) {
        return PinDirectory.name(set).endsWith(stage);
    }

    private static String hash(Path set) {
        return PinDirectory.name(set).substring(0, Abi.HASH.length());
    }

    private static void rename(Path from, Path to) {
        KernelErrors.io("cannot rename " + from, () -> Files.move(from, to));
    }
}
