package io.weir.testing;

import io.weir.linux.NetworkNamespace;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** Creates network namespaces for one test. {@link #close} removes them all. */
public final class Namespaces implements AutoCloseable {

    private final String prefix;
    private final List<String> names = new ArrayList<>();

    /**
     * Creates an empty set of namespaces. Their names will start with {@code prefix}, to avoid clashes with concurrent
     * tests.
     */
    public Namespaces(String prefix) {
        this(prefix, "");
    }

    /** @param instance is appended to the prefix, so that one process can create several sets of namespaces */
    public Namespaces(String prefix, String instance) {
        this.prefix = Leftovers.ownName(prefix) + "-" + instance;
    }

    /** Makes a network namespace with lo up and forwarding off, and returns its path. */
    public Path create(String role) {
        String name = prefix + role;
        Run.command("ip", "netns", "add", name);
        names.add(name);
        Run.command("ip", "-n", name, "link", "set", "lo", "up");
        sysctl(path(role), "net.ipv4.ip_forward=0"); // otherwise the host's value would be inherited
        return path(role);
    }

    public Path path(String role) {
        return Path.of("/run/netns/" + prefix + role);
    }

    /** Runs a shell command in a namespace. The command sees the host's /sys, which contains the BPF pins. */
    public String run(String role, String command) {
        return Run.command("nsenter", "--net=" + path(role), "sh", "-ec", command);
    }

    /** Connects two namespaces by a veth pair, and brings it up. Checksum and segmentation offloads are off. */
    public void connect(String role, String device, String otherRole, String otherDevice) {
        Run.command(
                "ip",
                "-n",
                prefix + role,
                "link",
                "add",
                device,
                "type",
                "veth",
                "peer",
                "name",
                otherDevice,
                "netns",
                prefix + otherRole);
        for (String[] end : new String[][] {{role, device}, {otherRole, otherDevice}}) {
            run(
                    end[0],
                    "ip link set " + end[1] + " up; ethtool -K " + end[1]
                            + " tx off tso off gso off gro on >/dev/null");
        }
    }

    /** Removes a namespace before the end of the test. */
    public void remove(String role) {
        Run.command("ip", "netns", "delete", prefix + role);
        names.remove(prefix + role);
    }

    @Override
    public void close() {
        delete(names.reversed());
    }

    /** Deletes the namespaces with a single {@code ip} command. Namespaces that no longer exist are skipped. */
    static void delete(List<String> names) {
        String commands =
                names.stream().map(name -> "netns delete " + name + "\n").collect(Collectors.joining());
        Run.statusWithInput(commands, "ip", "-force", "-batch", "-");
    }

    /** Changes settings of a namespace, such as {@code net.ipv4.ip_forward=1}, without starting a process. */
    public static void sysctl(Path namespace, String... settings) {
        try {
            NetworkNamespace.run(namespace, () -> {
                for (String setting : settings) {
                    String[] parts = setting.split("=", 2);
                    Files.writeString(Path.of("/proc/sys", parts[0].split("\\.")), parts[1], StandardOpenOption.WRITE);
                }
                return true;
            });
        } catch (Exception e) {
            throw new IllegalStateException("cannot set " + List.of(settings) + " in " + namespace, e);
        }
    }
}
