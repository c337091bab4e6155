package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The kernel settings of the devices on top of attached interfaces, such as macvlans, VLANs and bridges. What the data path
 * leaves to the kernel's stack arrives there by such a device, and its settings count. These devices come and go: keepalived
 * makes its macvlans at each start.
 */
public final class StackedDevices {

    /** 00:00:5e:00:01 and 00:00:5e:00:02 (RFC 5798, 7.3), as {@link NetworkLink#mac} has them. */
    private static final Set<Long> VRRP_PREFIXES = Set.of(0x01_00_5e_00_00L, 0x02_00_5e_00_00L);

    private static final long PREFIX_MASK = 0xff_ff_ff_ff_ffL;

    private final Sysctls sysctls;

    /** A device is prepared once. Whoever switches forwarding off later causes an outage, as on a card. */
    private Set<Prepared> prepared = Set.of();

    private record Prepared(int index, boolean forwards, boolean ipv6, boolean localnet) {}

    public StackedDevices(Sysctls sysctls) {
        this.sysctls = sysctls;
    }

    /** @return the changed settings, one line each */
    public List<String> prepare(Set<String> attached, boolean forwards, boolean ipv6, boolean localnet) {
        List<String> changes = new ArrayList<>();
        Set<Prepared> present = new HashSet<>();
        above(attached).forEach(device -> {
            Prepared wanted = new Prepared(device.index(), forwards, ipv6, localnet && isOfVrrp(device));
            if (present.add(wanted) && !prepared.contains(wanted)) {
                if (forwards) {
                    changes.addAll(set(device, () -> sysctls.forwardIpv4(device.name())));
                }
                if (forwards && ipv6) {
                    changes.addAll(set(device, () -> sysctls.forwardIpv6(device.name())));
                }
                if (wanted.localnet()) {
                    changes.addAll(set(device, () -> sysctls.routeLocalnet(device.name())));
                }
            }
        });
        prepared = present;
        return changes;
    }

    /** Call it before the data path is detached from an interface. */
    public List<String> closeLocalnet(String name) {
        return above(Set.of(name))
                .filter(StackedDevices::isOfVrrp)
                .flatMap(device -> sysctls.closeLocalnet(Optional.of(device.name())).stream())
                .toList();
    }

    private static Stream<NetworkLink> above(Set<String> names) {
        List<NetworkLink> all = NetworkLink.all();
        return all.stream().filter(link -> names.contains(link.name())).flatMap(link -> link.above(all).stream());
    }

    /**
     * Only keepalived's macvlans may reach loopback addresses. They are private, so each of their packets has passed the data
     * path, which drops forged ones. A bridge has other ports, and other macvlans hear their siblings.
     */
    private static boolean isOfVrrp(NetworkLink device) {
        return device.isKind("macvlan") && VRRP_PREFIXES.contains(device.mac() & PREFIX_MASK);
    }

    /** A device may be gone by now, or have no IPv6. */
    private static List<String> set(NetworkLink device, Supplier<List<String>> change) {
        try {
            return change.get();
        } catch (DataplaneException failed) {
            if (failed.getCause() instanceof NoSuchFileException
                    || NetworkInterfaces.index(device.name()).isEmpty()) {
                return List.of();
            }
            throw failed;
        }
    }
}
