package io.weir.cluster;

import io.weir.model.Cluster;
import io.weir.model.Cluster.Seed;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Chooses the address that this node advertises to peers. A wildcard bind address cannot be advertised. */
public final class AdvertisedAddress {

    private AdvertisedAddress() {}

    /** @throws IllegalStateException if the host has no usable address */
    static IpAddress of(Cluster settings) {
        IpAddress bind = settings.bindAddress();
        return settings.advertiseAddress()
                .or(() -> Optional.of(bind).filter(address -> !address.isUnspecified()))
                .or(() -> sourceTowards(resolve(settings.seeds())
                        .filter(seed -> IpAddress.of(seed.getAddress()).family() == bind.family())))
                .or(() -> ofInterface(bind.family()))
                .orElseThrow(() -> new IllegalStateException(
                        "this host has no address that peers could reach: write an :advertise-address"));
    }

    /**
     * Resolves {@code :bind-address :auto}.
     *
     * @throws IllegalStateException if the host has no suitable address
     */
    public static Cluster resolveAuto(Cluster settings) {
        if (!settings.findsBindAddress()) {
            return settings;
        }
        List<InetSocketAddress> seeds = resolve(settings.seeds()).toList();
        Optional<IpAddress> local = seeds.stream()
                .map(InetSocketAddress::getAddress)
                .filter(AdvertisedAddress::isLocal)
                .findFirst()
                .map(IpAddress::of)
                .or(() -> sourceTowards(seeds.stream()));
        if (local.isEmpty()) {
            throw new IllegalStateException(
                    ":bind-address is :auto, but this host has neither one of the :seeds nor a route to one: bring its interface up, or write the address");
        }
        return settings.withBindAddress(local);
    }

    private static boolean isLocal(InetAddress address) {
        try {
            return NetworkInterface.getByInetAddress(address) != null;
        } catch (IOException e) {
            return false;
        }
    }

    private static Stream<InetSocketAddress> resolve(List<Seed> seeds) {
        return seeds.stream()
                .map(seed -> new InetSocketAddress(seed.host(), seed.port()))
                .filter(seed -> !seed.isUnresolved());
    }

    private static Optional<IpAddress> sourceTowards(Stream<InetSocketAddress> seeds) {
        return seeds.flatMap(seed -> source(seed).stream()).findFirst();
    }

    /**
     * Returns this host's source address for a destination. Connecting a UDP socket reveals it without sending a
     * packet.
     */
    private static Optional<IpAddress> source(InetSocketAddress destination) {
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(destination);
            return Optional.of(IpAddress.of(socket.getLocalAddress())).filter(address -> !address.isUnspecified());
        } catch (IOException | RuntimeException noRoute) {
            return Optional.empty();
        }
    }

    private static Optional<IpAddress> ofInterface(IpAddress.Family family) {
        try {
            return NetworkInterface.networkInterfaces()
                    .flatMap(NetworkInterface::inetAddresses)
                    .map(IpAddress::of)
                    .filter(address -> address.family() == family && !address.isLoopback() && !address.isLinkLocal())
                    .findFirst();
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
