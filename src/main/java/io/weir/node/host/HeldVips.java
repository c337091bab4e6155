package io.weir.node.host;

import io.weir.config.setup.Network.Held;
import io.weir.dataplane.PinnedDataplane;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.linux.KernelFile;
import io.weir.linux.files.TrustedProcess;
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
 * The VIPs that this host has by VRRP. Also works while no node runs. Client packets reach this host because of these
 * addresses. The last role that keepalived reported may be out of date, so the addresses on the interfaces decide. If
 * keepalived does not run, and its last reports were STOP or there are none, such an address belongs to the host
 * itself.
 */
public final class HeldVips {

    private static final String KEEPALIVED = "keepalived";

    /** The kernel lists the protocol of a raw socket as its local port. */
    private static final Pattern VRRP_SOCKET = Pattern.compile("(?m)^ *[0-9]+: [0-9A-F]+:0070 ");

    private HeldVips() {}

    /**
     * The VIPs that the listeners of a pinned data path use. If the listeners do not tell, the VRRP instances with the
     * role MASTER. Empty if the host has no VIP.
     */
    public static List<String> under(Path pinPath) {
        Map<String, VipRole> roles = VipWatch.lastKnown(RuntimeFile.ROLES.of(pinPath));
        return listeners(pinPath)
                .map(listeners -> of(roles, keepalivedRuns(), listeners, addresses()))
                .orElse(List.of());
    }

    /**
     * @param roles by VRRP instance
     * @param runs whether keepalived runs
     * @param listeners the addresses that listeners use; an empty one stands for any address
     * @param addresses of this host, with their interfaces
     */
    static List<String> of(
            Map<String, VipRole> roles,
            boolean runs,
            Set<Optional<IpAddress>> listeners,
            Map<IpAddress, String> addresses) {
        if (!runs && roles.values().stream().allMatch(role -> role instanceof VipRole.Stopped)) {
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

    /** Empty if nothing is pinned. The pins of another version do not tell the addresses of their listeners. */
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

    /** The addresses in the network namespace of this process, which is also that of the data path. */
    private static Map<IpAddress, String> addresses() {
        return HostAddresses.held().stream()
                .collect(Collectors.toMap(Held::address, Held::interfaceName, (_, later) -> later));
    }

    /**
     * Whether any program has a socket for VRRP (IP protocol 112) in the network namespace of the calling thread. Unlike
     * the processes of others, the service's user can see that.
     */
    public static boolean speaksVrrp() {
        return Stream.of("raw", "raw6")
                .map(table -> KernelFile.text("/proc/thread-self/net/" + table))
                .anyMatch(VRRP_SOCKET.asPredicate());
    }

    /** Whether a keepalived runs in the network namespace of this process. */
    public static boolean keepalivedRuns() {
        return keepalived().isPresent();
    }

    /** A process of the keepalived that runs in the network namespace of this process. */
    public static Optional<ProcessHandle> keepalived() {
        Optional<Path> here = namespace(ProcessHandle.current().pid());
        return ProcessHandle.allProcesses() // any user can run a program of that name
                .filter(process -> process.info()
                        .command()
                        .map(Path::of)
                        .filter(program -> program.endsWith(KEEPALIVED))
                        .isPresent())
                .filter(process -> TrustedProcess.is(process.pid()))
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

    /** The file that a keepalived has read. */
    public static KeepalivedFile fileOf(ProcessHandle keepalived) {
        Path named = KeepalivedFile.namedBy(
                keepalived.info().arguments().map(List::of).orElse(List.of()));
        return new KeepalivedFile(Path.of("/proc/" + keepalived.pid() + "/cwd").resolve(named));
    }

    /** The addresses that the running keepalived moves; empty if there is none, or its file is not understood. */
    static Optional<Set<IpAddress>> moving() {
        return keepalived()
                .map(HeldVips::fileOf)
                .filter(file -> file.isUnderstood()
                        && !file.followsWeir()
                        && !file.instances().isEmpty())
                .map(file -> file.instances().keySet());
    }
}
