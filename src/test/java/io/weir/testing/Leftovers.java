package io.weir.testing;

import io.weir.node.host.RuntimeFile;
import io.weir.node.reload.ReloadRecord;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the network namespaces, BPF pins and files that killed test processes have left behind. These leftovers have
 * names of the form PREFIX-PID or PREFIX-PID-MORE.
 */
public final class Leftovers {

    private static final Path NETNS_DIR = Path.of("/run/netns");
    private static final Path BPF_FS = Path.of("/sys/fs/bpf");
    private static final Path TEMP_DIR = Path.of(System.getProperty("java.io.tmpdir"));
    private static final Path RUN_DIR = Path.of("/run");

    private Leftovers() {}

    /** Returns a name for this process's namespaces, pins or files, in the form PREFIX-PID. */
    public static String ownName(String prefix) {
        return prefix + "-" + ProcessHandle.current().pid();
    }

    /** Removes the network namespaces, BPF pins and files that dead test processes have left behind. */
    public static void removeOrphans(String prefix) {
        Stream.of(NETNS_DIR, BPF_FS, TEMP_DIR)
                .flatMap(directory -> children(directory).stream())
                .map(Leftovers::name)
                .filter(name -> name.matches(prefix + "-[0-9]{1,9}(-.*)?"))
                .map(name -> name.substring(prefix.length() + 1).split("-")[0])
                .distinct()
                .filter(pid -> ProcessHandle.of(Long.parseLong(pid)).isEmpty())
                .forEach(pid -> remove(prefix + "-" + pid));
    }

    /**
     * Removes the network namespaces, BPF pins and files that have this name, with or without a suffix. Also kills the
     * processes in the removed namespaces.
     */
    public static void remove(String name) {
        removeNamespaces(children(NETNS_DIR).stream()
                .filter(namespace -> matchesName(name(namespace), name))
                .toList());
        children(BPF_FS).stream()
                .filter(pins -> matchesName(name(pins), name))
                // In a lab, each node's pin path is a subdirectory.
                .flatMap(pins -> Stream.concat(Stream.of(pins), children(pins).stream()))
                .forEach(Leftovers::removeRuntimeFiles);
        for (Path directory : List.of(BPF_FS, TEMP_DIR)) {
            children(directory).stream()
                    .filter(path -> matchesName(name(path), name))
                    .forEach(Leftovers::removeTree);
        }
        // Also remove every file in /run/weir whose name contains the test's name.
        tree(RUN_DIR.resolve("weir")).stream()
                .filter(path -> name(path).matches(".*" + name + "([^0-9].*)?"))
                .forEach(Leftovers::removeTree);
    }

    /**
     * Removes a node's files in /run/weir, whose names contain only a hash of the pin path. Every start checks the
     * permissions of all files there, so leftovers would slow the starts of later tests and benchmarks.
     */
    private static void removeRuntimeFiles(Path pinPath) {
        Stream.of(RuntimeFile.values()).forEach(file -> file.of(pinPath).remove());
        new ReloadRecord(ReloadRecord.of(pinPath)).remove();
    }

    private static boolean matchesName(String candidate, String name) {
        return candidate.equals(name) || candidate.startsWith(name + "-");
    }

    private static void removeNamespaces(List<Path> namespaces) {
        if (namespaces.isEmpty()) {
            return;
        }
        // Kill the processes first, because they would keep the namespaces alive.
        List<Object> inodes =
                namespaces.stream().flatMap(path -> inode(path).stream()).toList();
        ProcessHandle.allProcesses()
                .filter(process -> process.pid() != ProcessHandle.current().pid())
                .filter(process -> inode(Path.of("/proc/" + process.pid() + "/ns/net"))
                        .filter(inodes::contains)
                        .isPresent())
                .forEach(ProcessHandle::destroyForcibly);
        Namespaces.delete(namespaces.stream().map(Leftovers::name).toList());
    }

    /** The device and inode of a file, which identify a namespace. Empty if the file is gone. */
    private static Optional<Object> inode(Path path) {
        try {
            return Optional.of(
                    Files.readAttributes(path, BasicFileAttributes.class).fileKey());
        } catch (IOException gone) {
            return Optional.empty();
        }
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    /** Returns no entries if the directory is gone, because other threads and processes clean up at the same time. */
    private static List<Path> children(Path directory) {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> children = Files.list(directory)) {
            return children.toList();
        } catch (NoSuchFileException e) {
            return List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Lists a file, or a directory and everything below it, with each directory before its entries. */
    private static List<Path> tree(Path root) {
        // A test's symbolic link can point to files that the test does not own, such as /sys/fs/bpf.
        List<Path> children = Files.isSymbolicLink(root) ? List.of() : children(root);
        return Stream.concat(Stream.of(root), children.stream().flatMap(path -> tree(path).stream()))
                .toList();
    }

    private static void removeTree(Path root) {
        try {
            for (Path path : tree(root).reversed()) {
                Files.deleteIfExists(path);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
