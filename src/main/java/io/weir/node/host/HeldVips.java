package io.weir.node.host;

import io.weir.config.setup.Network.Held;
import io.weir.dataplane.PinnedDataplane;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.linux.KernelFile;
import io.weir.linux.files.Trust;
import io.weir.model.IpAddress;
import io.weir.node.vip.KeepalivedFile;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds the VIPs that VRRP has assigned to this host. Works without a running node.
 *
 * <p>This class reads the interfaces' addresses, because the VRRP roles that keepalived last reported may be stale.
 *
 * <p>The result is empty if keepalived has never run or has shut down cleanly. If keepalived reported a role and then
 * died, the VIPs on the interfaces are still returned.
 */
public final class HeldVips {

    private static final String KEEPALIVED = "keepalived";

    /** Matches a VRRP socket in /proc/net/raw, where the protocol (112, or 0x70) appears as the local port. */
    private static final Pattern VRRP_SOCKET = Pattern.compile("(?m)^ *[0-9]+: [0-9A-F]+:0070 ");

    private HeldVips() {}

    /**
     * Describes the VIPs that this host holds, for messages to the operator. An item normally looks like "192.0.2.1 on
     * eth0". The VIPs come from the listeners in the pinned BPF maps.
     *
     * <p>This method may find no VIP because the maps are unreadable, or because a listener accepts any address. It
     * then lists the VRRP instances in which this host is the master. For the instance "VI_1", the item is "those of
     * VI_1".
     */
    public static List<String> under(Path pinPath) {
        Map<String, VipRole> roles = VipWatch.lastKnown(RuntimeFile.ROLES.of(pinPath));
        return listeners(pinPath)
                .map(listeners -> of(roles, hasVrrpSocket() || keepalived().isPresent(), listeners, addresses()))
                .orElse(List.of());
    }

    /**
     * @param roles this host's last reported role (such as master or backup) in each VRRP instance
     * @param listeners the listeners' addresses; an empty value means any address
     * @param addresses this host's addresses, with their interfaces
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
        return assigned.isEmpty() && mayBeUnknown ? masters(roles) : assigned;
    }

    private static List<String> masters(Map<String, VipRole> roles) {
        return new TreeMap<>(roles)
                .entrySet().stream()
                        .filter(role -> role.getValue() instanceof VipRole.Master)
                        .map(role -> "those of " + role.getKey())
                        .toList();
    }

    /**
     * Returns the listeners' addresses from the pinned BPF maps. Returns an empty Optional if no maps are pinned.
     * Returns an empty set if maps are pinned but cannot be read.
     */
    private static Optional<Set<Optional<IpAddress>>> listeners(Path pinPath) {
        try {
            return PinnedDataplane.open(pinPath).map(HeldVips::listeners);
        } catch (DataplaneException otherVersion) {
            return Optional.of(Set.of());
        }
    }

    private static Set<Optional<IpAddress>> listeners(PinnedDataplane pinned) {
        try (pinned) {
            return pinned.read().services().keySet().stream()
                    .map(ServiceKey::address)
                    .collect(Collectors.toUnmodifiableSet());
        }
    }

    private static Map<IpAddress, String> addresses() {
        return HostAddresses.held().stream()
                .collect(Collectors.toMap(Held::address, Held::interfaceName, (_, later) -> later));
    }

    /**
     * Whether any program has a VRRP socket (IP protocol 112) in the calling thread's network namespace. The socket
     * reveals keepalived even if Weir cannot see its process. That is the case if Weir runs as the service user or in a
     * container.
     */
    public static boolean hasVrrpSocket() {
        return Stream.of("raw", "raw6")
                .map(table -> KernelFile.text("/proc/thread-self/net/" + table))
                .anyMatch(VRRP_SOCKET.asPredicate());
    }

    /** Finds a keepalived process that runs in the same network namespace as this process. */
    public static Optional<ProcessHandle> keepalived() {
        Optional<Path> here = namespace(ProcessHandle.current().pid());
        // Check the owner as well as the name, because any user can run a program called keepalived.
        return ProcessHandle.allProcesses()
                .filter(process -> process.info()
                        .command()
                        .map(Path::of)
                        .filter(program -> program.endsWith(KEEPALIVED))
                        .isPresent())
                .filter(process -> Trust.isTrustedProcess(process.pid()))
                .filter(process -> namespace(process.pid()).equals(here))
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
        Path named = KeepalivedFile.namedBy(
                keepalived.info().arguments().map(List::of).orElse(List.of()));
        return new KeepalivedFile(Path.of("/proc/" + keepalived.pid() + "/cwd").resolve(named));
    }

    /**
     * Returns the VIPs in keepalived's configuration file. Returns empty if keepalived is not running. Also returns
     * empty if the file may not list all VIPs, for example because it uses variables.
     */
    static Optional<Set<IpAddress>> moving() {
        return keepalived()
                .map(HeldVips::fileOf)
                .filter(file -> file.isUnderstood()
                        && !file.followsWeir()
                        && !file.instances().isEmpty())
                .map(file -> file.instances().keySet());
    }
}
