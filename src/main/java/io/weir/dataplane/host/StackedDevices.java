package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import java.nio.file.NoSuchFileException;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Sets the forwarding and route_localnet sysctls on macvlans, VLANs and bridges that are stacked on Weir's interfaces.
 * When the data path passes a packet to the kernel, one of these devices may receive it. New devices can appear at any
 * time; for example, keepalived creates macvlans whenever it starts.
 */
public final class StackedDevices {

    /**
     * The VRRP MAC prefixes 00:00:5e:00:01 and 00:00:5e:00:02 (RFC 5798, 7.3), in the byte order of {@link
     * NetworkLink#mac}.
     */
    private static final Set<Long> VRRP_PREFIXES = Set.of(0x01_00_5e_00_00L, 0x02_00_5e_00_00L);

    private static final long PREFIX_MASK = 0xff_ff_ff_ff_ffL;

    private final Sysctls sysctls;

    /** The devices whose sysctls were set. Weir sets them only once, so that an operator's later change is kept. */
    private Set<Prepared> prepared = Set.of();

    private record Prepared(int index, boolean forwards, boolean ipv6, boolean localnet) {}

    public StackedDevices(Sysctls sysctls) {
        this.sysctls = sysctls;
    }

    public void prepare(Set<String> attached, boolean forwards, boolean ipv6, boolean localnet) {
        Set<Prepared> present = new HashSet<>();
        above(attached).forEach(device -> {
            Prepared wanted = new Prepared(device.index(), forwards, ipv6, localnet && isVrrpDevice(device));
            if (present.add(wanted) && !prepared.contains(wanted)) {
                if (forwards) {
                    set(device, sysctls::forwardIpv4);
                }
                if (forwards && ipv6) {
                    set(device, sysctls::forwardIpv6);
                }
                if (wanted.localnet()) {
                    set(device, sysctls::routeLocalnet);
                }
            }
        });
        prepared = present;
    }

    /**
     * Restores {@code route_localnet} on keepalived's macvlans of this interface. That sysctl lets other hosts reach
     * 127.0.0.0/8, and only the data path blocks them. So call this before detaching the data path.
     */
    public void closeLocalnet(String name) {
        above(Set.of(name))
                .filter(StackedDevices::isVrrpDevice)
                .forEach(device -> sysctls.closeLocalnet(Optional.of(device.name())));
    }

    private static Stream<NetworkLink> above(Set<String> names) {
        List<NetworkLink> all = NetworkLink.all();
        return all.stream().filter(link -> names.contains(link.name())).flatMap(link -> link.above(all).stream());
    }

    /**
     * Whether the device is one of keepalived's macvlans. Enabling {@code route_localnet} on these is safe: they are in
     * private mode, so all their packets pass through the data path, which drops spoofed loopback packets. On bridges
     * and other macvlans, such packets could bypass the data path.
     */
    private static boolean isVrrpDevice(NetworkLink device) {
        return device.isKind("macvlan") && VRRP_PREFIXES.contains(device.mac() & PREFIX_MASK);
    }

    /** Changes a device's sysctls. Ignores the error if the device was deleted or has no IPv6. */
    private static void set(NetworkLink device, Consumer<String> change) {
        try {
            change.accept(device.name());
        } catch (DataplaneException failed) {
            if (!(failed.getCause() instanceof NoSuchFileException)
                    && NetworkInterfaces.index(device.name()).isPresent()) {
                throw failed;
            }
        }
    }
}
