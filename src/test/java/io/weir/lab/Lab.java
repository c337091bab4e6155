package io.weir.lab;

import io.weir.testing.Leftovers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A test environment that owns simulated hosts, their links, temporary files and BPF pins. Each resource is named after
 * the lab, and is removed when the lab is closed.
 *
 * <p>A new lab also removes any resources that killed test processes have left behind.
 */
public final class Lab implements AutoCloseable {

    /** A secret key for tests. It is valid both as a cluster key and as an admin API key. */
    static final String KEY = "0123456789abcdef".repeat(4);

    private static final String PREFIX = "weirlab";
    private static final Path BPFFS = Path.of("/sys/fs/bpf");

    private final String name;
    private final Path directory;
    private final List<Host> hosts = new ArrayList<>();
    private final List<AutoCloseable> resources = new ArrayList<>();
    private final List<AutoCloseable> keptOnRollback = new ArrayList<>();
    private final List<Link> links = new ArrayList<>();

    public Lab() {
        Leftovers.removeOrphans(PREFIX);
        name = Leftovers.ownName(PREFIX) + "-"
                + Integer.toString(ThreadLocalRandom.current().nextInt(36 * 36 * 36, 36 * 36 * 36 * 36), 36);
        try {
            directory = Files.createDirectory(Path.of(System.getProperty("java.io.tmpdir"), name));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Removes all test networks that this process has created, and kills the programs that run in them. */
    public static void removeAll() {
        Leftovers.remove(Leftovers.ownName(PREFIX));
    }

    /** Creates a simulated host, which is a network namespace with its loopback interface up. */
    public Host host(String role) {
        Host host = Host.create(name + "-" + role, role, this);
        hosts.add(host);
        return host;
    }

    /** Connects two hosts with a veth pair, and brings both ends up. */
    public Link link(Host host, String device, Host other, String otherDevice) {
        Link link = Link.create(host, device, other, otherDevice);
        links.add(link);
        return link;
    }

    List<Link> links() {
        return List.copyOf(links);
    }

    /** Returns a directory for BPF pins that belongs to this lab. */
    public Path pins(String node) {
        return BPFFS.resolve(name).resolve(node);
    }

    /** Returns a path in the lab's temporary directory, which is deleted when the lab is closed. */
    public Path file(String fileName) {
        return directory.resolve(fileName);
    }

    public Path write(String fileName, String text) {
        try {
            return Files.writeString(file(fileName), text);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    String read(String fileName) {
        try {
            return Files.readString(file(fileName));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Writes {@link #KEY} to a file that only its owner can read. */
    Path writeKey(String fileName) {
        try {
            return Files.setPosixFilePermissions(write(fileName, KEY), PosixFilePermissions.fromString("rw-------"));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Registers a resource for cleanup. The lab closes the resource before removing the hosts. */
    public <T extends AutoCloseable> T autoClose(T resource) {
        resources.add(resource);
        return resource;
    }

    /** Marks a resource so that {@link #rollBack} does not close it. */
    <T extends AutoCloseable> T keepOnRollback(T resource) {
        keptOnRollback.add(resource);
        return resource;
    }

    /** A snapshot of the lab's size. {@link #rollBack} removes the resources, links and hosts that were added later. */
    record Checkpoint(int resources, int links, int hosts) {}

    Checkpoint checkpoint() {
        return new Checkpoint(resources.size(), links.size(), hosts.size());
    }

    /** Removes the programs, sockets, links and hosts that were added after the checkpoint. */
    void rollBack(Checkpoint checkpoint) {
        List<AutoCloseable> newResources = resources.subList(checkpoint.resources(), resources.size());
        newResources.reversed().stream()
                .filter(resource -> !keptOnRollback.contains(resource))
                .forEach(Lab::closeQuietly);
        newResources.retainAll(keptOnRollback);
        while (links.size() > checkpoint.links()) {
            Link link = links.removeLast();
            link.host().ip("link delete " + link.device());
        }
        while (hosts.size() > checkpoint.hosts()) {
            Host host = hosts.removeLast();
            host.close();
            Leftovers.remove(host.namespace());
        }
    }

    @Override
    public void close() {
        resources.reversed().forEach(Lab::closeQuietly);
        hosts.reversed().forEach(Host::close);
        Leftovers.remove(name);
    }

    private static void closeQuietly(AutoCloseable resource) {
        try {
            resource.close();
        } catch (Exception failed) {
            System.err.println("lab: " + failed); // continue, so that the remaining resources are closed
        }
    }
}
