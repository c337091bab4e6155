package io.weir.dataplane.host;

import io.weir.dataplane.abi.AbiCheck;
import io.weir.engine.DataplaneException;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The sets of pinned BPF maps, one directory per set. A directory is named after the hash of the map layouts (the ABI).
 * A suffix gives its state. The arrows show what a new process does after an interrupted migration:
 *
 * <pre>
 * HASH_making  not complete: no attached program uses it                  → removed
 * HASH_next    complete: programs are being switched to this set          → the switch is finished
 * HASH         complete: all programs use it
 * HASH_old     its flows are all in another set by now                    → removed
 * </pre>
 *
 * A set changes its state when its directory is renamed. Such a rename is atomic in the BPF file system.
 */
public final class MapSets {

    static final String PERMISSIONS = "rwx------";

    private static final String MAKING = "_making";
    private static final String NEXT = "_next";
    private static final String OLD = "_old";
    private static final Pattern NAME = Pattern.compile("[0-9a-f]{12}(" + MAKING + "|" + NEXT + "|" + OLD + ")?");

    private final Path root;

    MapSets(Path root) {
        this.root = root;
    }

    public static boolean isSet(Path directory) {
        return NAME.matcher(PinDirectory.name(directory)).matches();
    }

    /**
     * Returns the directory of the pinned maps whose layouts match this build. After an unfinished migration, both
     * {@code HASH} and {@code HASH_next} may exist. This method then returns {@code HASH_next}, the destination of the
     * migration.
     */
    public Optional<Path> own() {
        return Optional.of(next())
                .filter(Files::isDirectory)
                .or(() -> Optional.of(active()).filter(Files::isDirectory));
    }

    /**
     * Lists the directories other than {@link #own} whose maps may still hold flows. They come from another version of
     * Weir or from an aborted migration.
     */
    public List<Path> others() {
        Optional<Path> own = own();
        return sets().stream()
                .filter(set -> !isInStage(set, MAKING) && !isInStage(set, OLD))
                .filter(set -> !set.equals(own.orElse(root)))
                .toList();
    }

    /** Whether an earlier process began to migrate the flows to this build's maps, but did not finish. */
    public boolean isInterrupted() {
        return own().isPresent() && (Files.isDirectory(next()) || !others().isEmpty());
    }

    /** Removes the directories of maps that are incomplete ({@code _making}) or no longer used ({@code _old}). */
    public void tidy() {
        sets().stream()
                .filter(set -> isInStage(set, MAKING) || isInStage(set, OLD))
                .forEach(PinDirectory::removeDirectory);
    }

    /** Pins new maps in a directory whose name marks them as incomplete. */
    public void make(Map<String, BpfMap> maps) {
        Path unfinished = active().resolveSibling(AbiCheck.hash() + MAKING);
        try {
            OwnFiles.directory(unfinished, PERMISSIONS);
        } catch (IOException failed) {
            throw new DataplaneException("cannot create " + unfinished + ": " + failed.getMessage(), 0, failed);
        }
        maps.forEach((name, map) -> map.pin(unfinished.resolve(name)));
    }

    public void add(Map<String, BpfMap> maps) {
        maps.forEach((name, map) -> {
            if (!Files.exists(active().resolve(name))) {
                map.pin(active().resolve(name));
            }
        });
    }

    /** Renames the new directory of maps to mark it as complete, so that programs may use the maps. */
    public void markComplete() {
        rename(active().resolveSibling(AbiCheck.hash() + MAKING), next());
    }

    /** Marks older directories of pinned maps as unused. Call this once their flows are copied to {@link #own}. */
    public void retireOthers() {
        others().forEach(set -> {
            Path old = set.resolveSibling(hash(set) + OLD);
            // After an interrupted migration, an unused directory with this name may already exist.
            PinDirectory.removeDirectory(old);
            rename(set, old);
        });
    }

    /** Marks the new directory of pinned maps as the active one. Call this once all programs use its maps. */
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

    /**
     * The opened maps of one directory, by name.
     *
     * @param isOwnAbi whether the maps have the layouts of this build
     */
    public record Opened(Map<String, BpfMap> maps, boolean isOwnAbi) implements AutoCloseable {

        public static Opened of(Path set) {
            return new Opened(MapSets.open(set), hash(set).equals(AbiCheck.hash()));
        }

        public static Opened none() {
            return new Opened(Map.of(), true);
        }

        @Override
        public void close() {
            maps.values().forEach(BpfMap::close);
        }
    }

    private Path active() {
        return root.resolve(AbiCheck.hash());
    }

    private Path next() {
        return root.resolve(AbiCheck.hash() + NEXT);
    }

    /** Lists the directories of maps. Directories with the suffix {@code _next} come last. */
    private List<Path> sets() {
        List<Path> sets = new ArrayList<>(
                PinDirectory.children(root).stream().filter(MapSets::isSet).toList());
        sets.sort((one, other) -> Boolean.compare(isInStage(one, NEXT), isInStage(other, NEXT)));
        return sets;
    }

    private static boolean isInStage(Path set, String stage) {
        return PinDirectory.name(set).endsWith(stage);
    }

    private static String hash(Path set) {
        return PinDirectory.name(set).substring(0, AbiCheck.hash().length());
    }

    private static void rename(Path from, Path to) {
        try {
            Files.move(from, to);
        } catch (IOException failed) {
            throw new DataplaneException("cannot rename " + from + ": " + failed.getMessage(), 0, failed);
        }
    }
}
