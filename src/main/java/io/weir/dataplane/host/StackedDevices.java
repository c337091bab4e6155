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
 * Applies Weir's sysctls to devices stacked on its interfaces, such as VLANs and bridges. Call {@link #prepare}
 * whenever a device appears.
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
        // Packets that Weir passes to the kernel may reach an upper device, such as a VLAN or bridge. So that device
        // needs the same sysctls as the interface below it.
        uppers(attached).forEach(device -> {
            Prepared desired = new Prepared(device.index(), forwards, ipv6, localnet && isVrrpDevice(device));
            if (present.add(desired) && !prepared.contains(desired)) {
                if (forwards) {
                    set(device, sysctls::forwardIpv4);
                }
                if (forwards && ipv6) {
                    set(device, sysctls::forwardIpv6);
                }
                // route_localnet admits forged loopback addresses, so it is safe only where Weir filters every packet.
                if (desired.localnet()) {
                    set(device, sysctls::routeLocalnet);
                }
            }
        });
        prepared = present;
    }

    /**
     * Resets {@code route_localnet} on keepalived's macvlans. That sysctl is safe only while Weir filters packets, so
     * call this before detaching.
     */
    public void restoreLocalnet(String name) {
        uppers(Set.of(name))
                .filter(StackedDevices::isVrrpDevice)
                .forEach(device -> sysctls.restoreLocalnet(Optional.of(device.name())));
    }

    private static Stream<NetworkLink> uppers(Set<String> names) {
        List<NetworkLink> all = NetworkLink.all();
        return all.stream().filter(link -> names.contains(link.name())).flatMap(link -> link.upperLinks(all).stream());
    }

    /**
     * Whether this device is one of keepalived's macvlans.
     *
     * <p>Weir enables {@code route_localnet} on these macvlans, but on no other stacked device. The sysctl is safe only
     * if Weir can filter every packet for 127.0.0.0/8. keepalived's macvlans use private mode, so no packet from a
     * sibling device can bypass Weir.
     */
    private static boolean isVrrpDevice(NetworkLink device) {
        return device.isKind("macvlan") && VRRP_PREFIXES.contains(device.mac() & PREFIX_MASK);
    }

    /** Changes a device's sysctls. Ignores the error if the device was deleted or has no IPv6. */
    private static void set(NetworkLink device, Consumer<String> change) {
        try {
            change.accept(device.name());
        } catch (DataplaneException e) {
            if (!(e.getCause() instanceof NoSuchFileException)
                    && NetworkInterfaces.index(device.name()).isPresent()) {
                throw e;
            }
        }
    }
}
