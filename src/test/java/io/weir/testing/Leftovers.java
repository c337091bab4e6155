package io.weir.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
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

    private static final Path NAMESPACES = Path.of("/run/netns");
    private static final Path BPF = Path.of("/sys/fs/bpf");
    private static final Path FILES = Path.of(System.getProperty("java.io.tmpdir"));
    private static final Path RUN = Path.of("/run");

    private Leftovers() {}

    /** Returns a name for this process's namespaces, pins or files, in the form PREFIX-PID. */
    public static String ownName(String prefix) {
        return prefix + "-" + ProcessHandle.current().pid();
    }

    /** Removes the network namespaces, BPF pins and files that dead test processes have left behind. */
    public static void ofTheDead(String prefix) {
        Stream.of(NAMESPACES, BPF, FILES)
                .flatMap(directory -> children(directory).stream())
                .map(Leftovers::name)
                .filter(name -> name.matches(prefix + "-[0-9]{1,9}(-.*)?"))
                .map(name -> name.substring(prefix.length() + 1).split("-")[0])
                .distinct()
                .filter(process -> ProcessHandle.of(Long.parseLong(process)).isEmpty())
                .forEach(process -> remove(prefix + "-" + process));
    }

    /**
     * Removes the network namespaces, BPF pins and files that have this name, with or without a suffix. Also kills the
     * processes in the removed namespaces.
     */
    public static void remove(String name) {
        removeNamespaces(children(NAMESPACES).stream()
                .filter(namespace -> isOf(name(namespace), name))
                .toList());
        for (Path directory : List.of(BPF, FILES)) {
            children(directory).stream().filter(path -> isOf(name(path), name)).forEach(Leftovers::removeTree);
        }
        // Also remove the test's files in /run/weir. They are named after the whole BPF pin path, which contains the
        // test's name. So look for the test's name anywhere in a file name.
        tree(RUN.resolve("weir")).stream()
                .filter(path -> name(path).matches(".*" + name + "([^0-9].*)?"))
                .forEach(Leftovers::removeTree);
    }

    private static boolean isOf(String found, String name) {
        return found.equals(name) || found.startsWith(name + "-");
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

    private static List<Path> children(Path directory) {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> children = Files.list(directory)) {
            return children.toList();
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private static List<Path> tree(Path root) {
        return Stream.concat(
                        Stream.of(root),
                        children(root).stream()
                                .flatMap(path -> Files.isDirectory(path) ? tree(path).stream() : Stream.of(path)))
                .toList();
    }

    private static void removeTree(Path root) {
        children(root).forEach(Leftovers::removeTree);
        try {
            Files.deleteIfExists(root);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
