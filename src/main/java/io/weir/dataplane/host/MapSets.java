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
 * The sets of maps under a pin path, each in a directory. The directory's name is the ABI's hash and the set's state, so a
 * new process can finish the work of one that was killed:
 *
 * <pre>
 * HASH_making  not complete: no attached program uses it                  → removed
 * HASH_next    complete: programs are being moved to it from the others   → the move is finished
 * HASH         complete: all programs use it
 * HASH_old     its flows are all in another set by now                    → removed
 * </pre>
 *
 * A rename in the BPF file system is atomic.
 */
public final class MapSets {

    /** Only this user may reach the maps. */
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

    /** Returns the set with this ABI that the programs use or are being switched to. */
    public Optional<Path> own() {
        return Optional.of(next())
                .filter(Files::isDirectory)
                .or(() -> Optional.of(active()).filter(Files::isDirectory));
    }

    /** Returns all other sets that may have flows: those of other ABIs, and those left by an interrupted migration. */
    public List<Path> others() {
        Optional<Path> own = own();
        return sets().stream()
                .filter(set -> !ends(set, MAKING) && !ends(set, OLD))
                .filter(set -> !set.equals(own.orElse(root)))
                .toList();
    }

    /** Whether a migration to this ABI's set was interrupted. */
    public boolean isInterrupted() {
        return own().isPresent() && (Files.isDirectory(next()) || !others().isEmpty());
    }

    /** Removes the incomplete and the retired sets. */
    public void tidy() {
        sets().stream().filter(set -> ends(set, MAKING) || ends(set, OLD)).forEach(PinDirectory::removeDirectory);
    }

    /** Pins a set that is not complete yet. */
    public void make(Map<String, BpfMap> maps) {
        Path making = active().resolveSibling(AbiCheck.hash() + MAKING);
        try {
            OwnFiles.directory(making, PERMISSIONS);
        } catch (IOException failed) {
            throw new DataplaneException("cannot make " + making + ": " + failed.getMessage(), 0, failed);
        }
        maps.forEach((name, map) -> map.pin(making.resolve(name)));
    }

    /** Pins the maps that the active set does not have yet. */
    public void add(Map<String, BpfMap> maps) {
        maps.forEach((name, map) -> {
            if (!Files.exists(active().resolve(name))) {
                map.pin(active().resolve(name));
            }
        });
    }

    /** Marks the new set as complete: programs may use it. */
    public void markComplete() {
        rename(active().resolveSibling(AbiCheck.hash() + MAKING), next());
    }

    /** Marks all other sets as unused, because {@link #own} has all flows. */
    public void retireOthers() {
        others().forEach(set -> {
            Path old = set.resolveSibling(hash(set) + OLD);
            // After an interrupted migration, there may be two retired sets of one ABI.
            PinDirectory.removeDirectory(old);
            rename(set, old);
        });
    }

    /** Makes {@link #own} the active set, once all programs use it. */
    public void activate() {
        if (Files.isDirectory(next())) {
            rename(next(), active());
        }
    }

    /** Opens the maps of a directory, by name. */
    public static Map<String, BpfMap> open(Path directory) {
        Map<String, BpfMap> maps = new LinkedHashMap<>();
        PinDirectory.children(directory).forEach(pin -> maps.put(PinDirectory.name(pin), BpfMap.open(pin)));
        return maps;
    }

    /**
     * An open set of maps.
     *
     * @param maps the maps by name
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

    /** Lists the sets, with those in the state {@code _next} last. */
    private List<Path> sets() {
        List<Path> sets = new ArrayList<>(
                PinDirectory.children(root).stream().filter(MapSets::isSet).toList());
        sets.sort((one, other) -> Boolean.compare(ends(one, NEXT), ends(other, NEXT)));
        return sets;
    }

    private static boolean ends(Path set, String stage) {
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
