package io.weir.node.host;

import io.weir.config.setup.Network.IfAddress;
import io.weir.dataplane.PinnedDataplane;
import io.weir.engine.DataplaneException;
import io.weir.linux.KernelFile;
import io.weir.linux.files.Trust;
import io.weir.model.IpAddress;
import io.weir.node.vip.KeepalivedFile;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds the VIPs that keepalived has assigned to this host. Works even if Weir is not running. Reads the addresses from
 * the interfaces, because keepalived's last report may be stale.
 *
 * <p>The result includes VIPs that a crashed keepalived has left behind. It is empty if keepalived has never run or has
 * shut down cleanly.
 */
public final class HeldVips {

    /** Matches a VRRP socket in /proc/net/raw, where the protocol (112, or 0x70) appears as the local port. */
    private static final Pattern VRRP_SOCKET = Pattern.compile("(?m)^ *[0-9]+: [0-9A-F]+:0070 ");

    private HeldVips() {}

    /** Describes the VIPs that are currently assigned to this host, for use in messages. */
    public static List<String> read(Path pinPath) {
        Map<String, VipRole> roles = VipWatch.lastKnown(RuntimeFile.ROLES.of(pinPath));
        Set<Optional<IpAddress>> listeners = new HashSet<>();
        try (PinnedDataplane pinned = PinnedDataplane.open(pinPath).orElse(null)) {
            if (pinned == null) {
                return List.of();
            }
            pinned.read().services().keySet().forEach(key -> listeners.add(key.address()));
        } catch (DataplaneException otherVersion) {
            // The listeners cannot be read from the BPF maps, so rely on keepalived's state alone.
        }
        Map<IpAddress, String> addresses = HostAddresses.assigned().stream()
                .collect(Collectors.toMap(IfAddress::address, IfAddress::interfaceName, (_, later) -> later));
        return of(roles, hasVrrpSocket() || keepalived().isPresent(), listeners, addresses);
    }

    /**
     * Describes the VIPs assigned to this host.
     *
     * @param listeners the VIPs of the known listeners, with {@code Optional.empty()} for a wildcard listener
     * @param addresses a map from each local address to its interface name
     */
    static List<String> of(
            Map<String, VipRole> roles,
            boolean isKeepalivedRunning,
            Set<Optional<IpAddress>> listeners,
            Map<IpAddress, String> addresses) {
        if (!isKeepalivedRunning && roles.values().stream().allMatch(role -> role instanceof VipRole.Stopped)) {
            return List.of();
        }
        List<String> assigned = listeners.stream()
                .flatMap(Optional::stream)
                .sorted()
                .filter(addresses::containsKey)
                .map(vip -> vip + " on " + addresses.get(vip))
                .toList();
        boolean mayBeUnknown = listeners.isEmpty() || listeners.contains(Optional.<IpAddress>empty());
        return assigned.isEmpty() && mayBeUnknown ? masterInstances(roles) : assigned;
    }

    private static List<String> masterInstances(Map<String, VipRole> roles) {
        return roles.keySet().stream()
                .sorted()
                .filter(instance -> roles.get(instance) instanceof VipRole.Master)
                .map(instance -> "those of " + instance)
                .toList();
    }

    /**
     * Detects keepalived by its VRRP socket in the calling thread's network namespace. This works even if Weir cannot
     * see keepalived's process, for example from a container.
     */
    public static boolean hasVrrpSocket() {
        return Stream.of("raw", "raw6")
                .map(table -> KernelFile.text("/proc/thread-self/net/" + table))
                .anyMatch(VRRP_SOCKET.asPredicate());
    }

    public static Optional<ProcessHandle> keepalived() {
        Optional<Path> ownNamespace = namespace(ProcessHandle.current().pid());
        // Check the owner as well as the name, because any user can run a program called keepalived.
        return ProcessHandle.allProcesses()
                .filter(process -> Path.of(process.info().command().orElse("")).endsWith("keepalived"))
                .filter(process -> Trust.isTrustedProcess(process.pid()))
                .filter(process -> namespace(process.pid()).equals(ownNamespace))
                .findFirst();
    }

    private static Optional<Path> namespace(long pid) {
        try {
            return Optional.of(Files.readSymbolicLink(Path.of("/proc/" + pid + "/ns/net")));
        } catch (IOException gone) {
            return Optional.empty();
        }
    }

    public static KeepalivedFile fileOf(ProcessHandle keepalived) {
        Path configPath = KeepalivedFile.configPath(
                keepalived.info().arguments().map(List::of).orElse(List.of()));
        return new KeepalivedFile(Path.of("/proc/" + keepalived.pid() + "/cwd").resolve(configPath));
    }

    /** Returns the VIPs in keepalived.conf. Empty if keepalived is not running, or if the list may be incomplete. */
    static Optional<Set<IpAddress>> configuredVips() {
        return keepalived()
                .map(HeldVips::fileOf)
                .filter(file -> file.isFullyParsed() && !file.runsWeirVips())
                .map(file -> file.instances().keySet())
                .filter(vips -> !vips.isEmpty());
    }
}
