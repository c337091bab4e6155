package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.model.PortRange;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Changes the sysctls that the data path needs, and restores them on detach.
 *
 * <p>BPF route lookups need IP forwarding on each interface. Targets in 127.0.0.0/8 need {@code route_localnet} to be
 * reachable from other hosts.
 *
 * <p>Several Weir instances may share a host. Each records the original values; the last to detach restores them.
 *
 * @param report receives one message for each sysctl that is changed
 */
public record Sysctls(HostRecord record, Consumer<String> report) {

    public static final String LOOPBACK = "lo";

    static final String KIND = "sysctl";
    private static final String ALL_IPV6 = "ipv6/conf/all/forwarding";
    private static final String LOCALNET = "/route_localnet";
    private static final String DEFAULT_IPV6 = "ipv6/conf/default/forwarding";
    private static final String RESERVED_PORTS = "ipv4/ip_local_reserved_ports";
    private static final Path PROC_ROOT = Path.of("/proc/sys/net");

    /**
     * Where the host's /proc/sys/net is mounted in a container. The container's own /proc/sys is read-only, and
     * container runtimes refuse mounts below it.
     */
    private static final Path MOUNTED_ROOT = Path.of("/host/proc/sys/net");

    private static final Path ROOT = root(MOUNTED_ROOT);

    /** The size of the read buffer: enough for an ip_local_reserved_ports value that lists every second port. */
    private static final int MAX_VALUE_BYTES = 200_000;

    private static final Pattern CHANGEABLE = Pattern.compile(
            "ipv[46]/conf/" + HostRecord.INTERFACE_REGEX + "/forwarding|ipv4/conf/" + HostRecord.INTERFACE_REGEX
                    + "/(route_localnet|arp_announce)|ipv4/conf/" + LOOPBACK + "/accept_local");

    static Path root(Path mounted) {
        return Files.isDirectory(mounted) ? mounted : PROC_ROOT;
    }

    public void forwardIpv4(String interfaceName) {
        enable(List.of("ipv4/conf/" + interfaceName + "/forwarding"));
    }

    /**
     * Enables IPv6 forwarding. This affects every interface, so all their settings are saved first. As a side effect,
     * interfaces with the default {@code accept_ra} stop accepting router advertisements.
     */
    public void forwardIpv6(String interfaceName) {
        if (!Files.isDirectory(ROOT.resolve("ipv6"))) {
            return;
        }
        change(() -> {
            String interfacePath = "ipv6/conf/" + interfaceName + "/forwarding";
            boolean forwards = read(ALL_IPV6).equals("1");
            if (forwards && record.others().stream().noneMatch(other -> other.has(KIND, ALL_IPV6))) {
                return enableWhileLocked(List.of(interfacePath));
            }
            // Linux forwards IPv6 only if conf/all/forwarding is on too. Writing that sysctl overwrites every
            // interface's setting, so record the original values first.
            record.add(forwards ? inherited() : readIpv6Forwarding());
            return enableWhileLocked(List.of(ALL_IPV6, interfacePath));
        });
    }

    private static List<HostRecord.Entry> readIpv6Forwarding() {
        try (Stream<Path> interfaces = Files.list(ROOT.resolve("ipv6/conf"))) {
            Stream<String> paths = interfaces.map(path -> "ipv6/conf/" + path.getFileName() + "/forwarding");
            return Stream.concat(Stream.of(ALL_IPV6), paths.sorted())
                    .map(Sysctls::entry)
                    .toList();
        } catch (IOException e) {
            throw accessError(ROOT, ALL_IPV6, e);
        }
    }

    /** Returns the values that IPv6 sysctls had before other Weir instances on this host changed them. */
    private List<HostRecord.Entry> inherited() {
        return record.others().stream()
                .flatMap(other -> other.entries(KIND).stream())
                .filter(entry -> entry.subject().startsWith("ipv6/"))
                .toList();
    }

    /** Enables {@code route_localnet}. Also sets {@code arp_announce}, to prevent ARP requests from 127.0.0.1. */
    public void routeLocalnet(String interfaceName) {
        String localnet = "ipv4/conf/" + interfaceName + LOCALNET;
        String announce = "ipv4/conf/" + interfaceName + "/arp_announce";
        enable(read(announce).equals("2") ? List.of(localnet) : List.of(localnet, announce));
    }

    /**
     * Restores {@code route_localnet} on one interface, or on all if none is given. Call this before detaching the BPF
     * programs. Without their filtering, the sysctl would expose 127.0.0.0/8 to other hosts.
     */
    public void restoreLocalnet(Optional<String> interfaceName) {
        restore(entry -> interfaceName
                .map(name -> entry.subject().equals("ipv4/conf/" + name + LOCALNET))
                .orElse(entry.subject().endsWith(LOCALNET)));
    }

    /** Lets this host connect to its own VIPs. */
    public void acceptLocal() {
        // accept_local lets Weir redirect packets to lo even though their source address is local. route_localnet
        // allows replies to 127.0.0.0/8.
        enable(List.of("ipv4/conf/" + LOOPBACK + "/accept_local", "ipv4/conf/" + LOOPBACK + LOCALNET));
    }

    static boolean isForwarding(String interfaceName) {
        return Stream.of("ipv4", "ipv6")
                .map(family -> family + "/conf/" + interfaceName + "/forwarding")
                .filter(path -> Files.exists(ROOT.resolve(path)))
                .allMatch(path -> read(path).equals("1"));
    }

    /**
     * Creates an interface with forwarding already on. Enabling forwarding later would make the kernel drop the host's
     * autoconfigured IPv6 default routes.
     */
    static void createForwarding(String interfaceName, Runnable create) {
        HostRecord.withHostLock(() -> {
            Optional<String> oldValue =
                    Files.exists(ROOT.resolve(DEFAULT_IPV6)) ? Optional.of(read(DEFAULT_IPV6)) : Optional.empty();
            oldValue.ifPresent(_ -> write(DEFAULT_IPV6, "1"));
            try {
                create.run();
            } finally {
                oldValue.ifPresent(value -> write(DEFAULT_IPV6, value));
            }
            write("ipv4/conf/" + interfaceName + "/forwarding", "1");
            return true;
        });
    }

    /** Returns the range of ephemeral ports, which applies to both IPv4 and IPv6. */
    public static PortRange ephemeralPorts() {
        String[] bounds = read("ipv4/ip_local_port_range").split("\\s+");
        return new PortRange(Integer.parseInt(bounds[0]), Integer.parseInt(bounds[1]));
    }

    public void reservePorts(PortRange ports) {
        change(() -> {
            String oldValue = read(RESERVED_PORTS);
            if (Stream.of(oldValue.split(","))
                    .filter(range -> range.contains("-"))
                    .map(PortRange::parse)
                    .anyMatch(range -> range.contains(ports.first()) && range.contains(ports.last()))) {
                inherit(RESERVED_PORTS);
                return List.of();
            }
            record.add(List.of(entry(RESERVED_PORTS)));
            write(RESERVED_PORTS, oldValue.isEmpty() ? ports.toString() : oldValue + "," + ports);
            return List.of("set " + dottedName(RESERVED_PORTS) + " = " + read(RESERVED_PORTS));
        });
    }

    public void releasePorts() {
        if (record.has(KIND, RESERVED_PORTS)) {
            restore(entry -> entry.subject().equals(RESERVED_PORTS));
        }
    }

    static boolean isValid(HostRecord.Entry entry) {
        return entry.subject().equals(RESERVED_PORTS)
                ? entry.oldValue().matches("[0-9,-]*")
                : CHANGEABLE.matcher(entry.subject()).matches()
                        && entry.oldValue().matches("-?[0-9]{1,10}");
    }

    /** Restores the sysctls, oldest change first. Skips any sysctl that another Weir instance needs. */
    public void restore() {
        restore(_ -> true);
    }

    private void restore(Predicate<HostRecord.Entry> filter) {
        change(() -> {
            List<String> messages = new ArrayList<>();
            List<HostRecord> others = record.others();
            for (HostRecord.Entry entry :
                    record.entries(KIND).stream().filter(filter).toList()) {
                // Skip a sysctl that already has its old value, or whose interface was deleted.
                if (Files.exists(ROOT.resolve(entry.subject()))
                        && !read(entry.subject()).equals(entry.oldValue())) {
                    messages.add(restoreUnlessShared(entry, others));
                }
                record.remove(entry);
            }
            return messages;
        });
    }

    private static String restoreUnlessShared(HostRecord.Entry entry, List<HostRecord> others) {
        for (HostRecord other : others) {
            if (other.has(KIND, entry.subject())) {
                return "left " + dottedName(entry.subject()) + ": the data path under "
                        + other.pins().root() + " needs it";
            }
        }
        write(entry.subject(), entry.oldValue());
        return "restored " + dottedName(entry.subject()) + " = " + entry.oldValue();
    }

    private void enable(List<String> paths) {
        change(() -> enableWhileLocked(paths));
    }

    private void change(Supplier<List<String>> changes) {
        HostRecord.withHostLock(changes).forEach(report);
    }

    private List<String> enableWhileLocked(List<String> paths) {
        List<String> changed = new ArrayList<>();
        for (String path : paths) {
            if (read(path).equals("1")) {
                inherit(path);
            } else {
                record.add(List.of(entry(path)));
                write(path, "1");
                changed.add("set " + dottedName(path) + " = 1");
            }
        }
        return changed;
    }

    /** Copies a sysctl's original value from another Weir instance, so that either instance can restore it. */
    private void inherit(String path) {
        record.others().stream()
                .flatMap(other -> other.find(KIND, path).stream())
                .findFirst()
                .ifPresent(entry -> record.add(List.of(entry)));
    }

    private static HostRecord.Entry entry(String path) {
        return new HostRecord.Entry(KIND, path, read(path));
    }

    private static String dottedName(String path) {
        return "net." + path.replace('/', '.');
    }

    private static String read(String path) {
        // Read the whole value in one call, because a sysctl file returns no data on later calls. Files.readString does
        // not work here, because it starts by reading a single byte.
        try (InputStream setting = Files.newInputStream(ROOT.resolve(path))) {
            byte[] text = new byte[MAX_VALUE_BYTES];
            return new String(text, 0, Math.max(0, setting.read(text)), StandardCharsets.US_ASCII).strip();
        } catch (IOException e) {
            throw accessError(ROOT, path, e);
        }
    }

    private static void write(String path, String value) {
        try {
            // The value may be empty, and the kernel ignores a write of zero bytes. So always add a newline.
            Files.writeString(ROOT.resolve(path), value + "\n");
        } catch (IOException e) {
            throw accessError(ROOT, path, e);
        }
    }

    static DataplaneException accessError(Path root, String path, IOException cause) {
        // Detect a read-only file system (EROFS). Java reports it as a plain FileSystemException, and uses subclasses
        // for other errors such as ENOENT.
        boolean mayBeReadOnly = cause.getClass() == FileSystemException.class && root.equals(PROC_ROOT);
        String advice = mayBeReadOnly ? "; in a container, add --volume " + PROC_ROOT + ":" + MOUNTED_ROOT : "";
        return new DataplaneException(
                "cannot access the kernel setting " + dottedName(path) + ": " + cause.getMessage() + advice, 0, cause);
    }
}
