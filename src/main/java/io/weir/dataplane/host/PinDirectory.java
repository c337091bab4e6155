package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.Pins;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The directory in which one data path is pinned. It has subdirectories for the maps (see {@link MapSets}), and the
 * subdirectory {@code links} for the BPF links. Weir refuses to use a directory that contains anything else.
 */
public record PinDirectory(Path root) {

    private static final String LINKS = "links";

    private static final String FILTER_MARKER = "tc-filters@clsact";

    public PinDirectory {
        root = Pins.canonical(root);
    }

    /** Whether a data path is attached to any interface. Must agree with the check in the script weir-ready. */
    public boolean hasLinks() {
        String[] links = root.resolve(LINKS).toFile().list((_, name) -> name.contains("@"));
        return links != null && links.length > 0;
    }

    /**
     * Creates the pin directories. Fails if another user owns one. The subdirectory {@code links} is world-readable, so
     * that the {@code weir-ready} script can list it.
     */
    public void prepare() {
        requireUsable();
        try {
            // Any user can create directories in a BPF file system, so an existing directory may not be ours.
            requireOnlyOwnEntries();
            OwnFiles.directory(root, "rwx--x--x");
            OwnFiles.directory(root.resolve(LINKS), "rwxr-xr-x");
            for (Path entry : children(root)) {
                if (MapSets.isSet(entry)) {
                    OwnFiles.directory(entry, MapSets.PERMISSIONS);
                }
            }
        } catch (AccessDeniedException denied) {
            String advice = "as root, create " + root + " and give it to this user (chown), or run weir as root";
            throw new DataplaneException("this user may not create " + denied.getMessage() + ": " + advice, 0, denied);
        } catch (IOException e) {
            throw new DataplaneException("cannot create the pin path " + root + ": " + e.getMessage(), 0, e);
        }
    }

    public boolean exists() {
        return Files.isDirectory(root);
    }

    /** @throws DataplaneException if the pin path is not in a BPF file system, or belongs to another user */
    public void requireUsable() {
        if (!Pins.wouldBeInBpfFileSystem(root)) {
            String advice = "mount one (mount -t bpf bpf /sys/fs/bpf) or set :pin-path";
            throw new DataplaneException("the pin path " + root + " is not in a BPF file system: " + advice, 0);
        }
        KernelErrors.io("cannot use the pin path", () -> OwnFiles.requireSafe(root));
    }

    void requireOnlyOwnEntries() throws IOException {
        for (Path entry : children(root)) {
            String name = name(entry);
            if (Files.isDirectory(entry) && (name.equals(LINKS) || MapSets.isSet(entry))) {
                OwnFiles.restrict(entry);
                OwnFiles.requireSafe(entry);
            } else if (!name.contains(".")) { // names with a dot are the kernel's own files, such as maps.debug
                throw new DataplaneException(
                        "the pin path " + root + " contains '" + name + "', which is not weir's: set another :pin-path",
                        0);
            }
        }
    }

    public MapSets sets() {
        return new MapSets(root);
    }

    public Path link(LinkName name) {
        return root.resolve(LINKS).resolve(name.fileName());
    }

    /**
     * Creates or removes the marker for attached TC filters, an empty directory in {@code links}. Filters cannot be
     * pinned, so scripts such as {@code weir-ready} need this marker to detect them.
     */
    public void markFilters(boolean areAttached) {
        Path marker = root.resolve(LINKS).resolve(FILTER_MARKER);
        if (!areAttached) {
            remove(marker);
            return;
        }
        KernelErrors.io("cannot create " + marker, () -> OwnFiles.directory(marker, "rwx------"));
    }

    public Map<LinkName, Path> links() {
        Map<LinkName, Path> links = new LinkedHashMap<>();
        children(root.resolve(LINKS)).forEach(pin -> LinkName.parse(name(pin)).ifPresent(name -> links.put(name, pin)));
        return links;
    }

    static void removeDirectory(Path directory) {
        children(directory).forEach(PinDirectory::remove);
        remove(directory);
    }

    public List<Path> removeAll() {
        List<Path> removed = new ArrayList<>();
        for (Path entry : children(root)) {
            boolean isMapSet = MapSets.isSet(entry);
            if (isMapSet || name(entry).equals(LINKS)) {
                children(entry).stream()
                        .filter(isMapSet ? PinDirectory::isMap : PinDirectory::isLink)
                        .forEach(PinDirectory::remove);
                if (children(entry).isEmpty()) {
                    remove(entry);
                    removed.add(entry);
                }
            }
        }
        if (exists() && children(root).isEmpty() && isRemovable()) {
            remove(root);
        }
        return removed;
    }

    private static boolean isLink(Path pin) {
        return LinkName.parse(name(pin)).isPresent() || name(pin).equals(FILTER_MARKER);
    }

    /**
     * Treats anything but a directory as a pinned map. Names are not checked, because they vary between Weir versions.
     */
    private static boolean isMap(Path pin) {
        return !Files.isDirectory(pin);
    }

    /** Whether the pin directory can be removed. It must not be the mount point, and its parent must be writable. */
    private boolean isRemovable() {
        Path parent = root.getParent();
        return parent != null && Pins.isBpfFileSystem(parent) && Files.isWritable(parent);
    }

    /** Detaches the link explicitly, because unpinning alone would detach it only some time later. */
    public static void detachLink(Path link) {
        if (!Files.exists(link)) {
            return;
        }
        try (BpfLink pinned = BpfLink.open(link)) {
            pinned.detach();
        } catch (KernelException e) {
            if (e.errno() != Errno.ENOLINK) {
                throw e;
            }
        }
        remove(link);
    }

    /** Renames a pin, replacing any pin that already has the new name. */
    public static void rename(Path pin, Path renamed) {
        KernelErrors.io(
                "cannot rename " + pin + " to " + name(renamed),
                () -> Files.move(pin, renamed, StandardCopyOption.ATOMIC_MOVE));
    }

    public static void remove(Path path) {
        KernelErrors.io("cannot remove " + path, () -> Files.deleteIfExists(path));
    }

    public static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    private static String notReadable(Path directory) {
        boolean isSubdirectory = MapSets.isSet(directory) || name(directory).equals(LINKS);
        Path dataPath = isSubdirectory ? directory.resolve("..").normalize() : directory;
        return "this user may not read " + directory
                + ", because another user created the data path: as root, run 'chown -R "
                + System.getProperty("user.name") + " " + dataPath + "', which does not interrupt connections";
    }

    public static List<Path> children(Path directory) {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> children = Files.list(directory)) {
            return children.sorted().toList();
        } catch (AccessDeniedException denied) {
            throw new DataplaneException(notReadable(directory), 0, denied);
        } catch (IOException e) {
            throw new DataplaneException("cannot read " + directory + ": " + e.getMessage(), 0, e);
        }
    }
}
