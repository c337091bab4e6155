package io.weir.packet;

import io.weir.linux.NetworkNamespace;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.IpAddress.Family;
import io.weir.testing.Namespaces;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * The load balancer's network namespace in packet tests. It has the interfaces, addresses, routes and neighbour entries
 * for each {@link Role} and {@link Side}.
 */
public final class PacketNamespace implements AutoCloseable {

    private static final String BALANCER = "lb";
    private static final String VETH_PEERS = "far";

    private final Namespaces namespaces = new Namespaces("weirpkt");
    private final Map<Side, Integer> indices = new EnumMap<>(Side.class);
    private final ExecutorService executor = Executors.newSingleThreadExecutor();
    private Tap tap;

    public PacketNamespace() {
        try {
            namespaces.create(BALANCER);
            namespaces.create(VETH_PEERS);
            for (Side side : Side.values()) {
                if (side != Side.LOOPBACK) {
                    namespaces.connect(BALANCER, side.device(), VETH_PEERS, side.device());
                }
            }
            shell(forwarding() + "ip -batch - <<END\n" + interfaces() + addresses() + neighbours() + routes() + "END");
            // Submit an empty task from inside the namespace. That starts the executor's thread, which inherits the
            // namespace.
            NetworkNamespace.run(namespaces.path(BALANCER), () -> executor.submit(() -> {}));
            inside(() -> {
                for (Side side : Side.values()) {
                    indices.put(side, NetworkInterfaces.index(side.device()).orElseThrow());
                }
                return null;
            });
        } catch (Exception failure) {
            close();
            throw new IllegalStateException(failure);
        }
    }

    public int index(Side side) {
        return indices.get(side);
    }

    /**
     * Returns the packet capture on the clients' interface, and starts it on the first call. Must be called inside the
     * load balancer's network namespace.
     */
    Tap tap() {
        if (tap == null) {
            tap = new Tap(index(Side.CLIENTS));
        }
        return tap;
    }

    /** Runs a shell line in the namespace. */
    public void shell(String line) {
        namespaces.run(BALANCER, line);
    }

    /** Runs work on a thread inside the namespace. */
    public <T> T inside(Callable<T> work) {
        try {
            return executor.submit(work).get();
        } catch (ExecutionException failure) {
            if (failure.getCause() instanceof AssertionError assertion) {
                throw assertion;
            }
            throw failure.getCause() instanceof RuntimeException unchecked
                    ? unchecked
                    : new CompletionException(failure);
        } catch (InterruptedException interrupted) {
            throw new IllegalStateException(interrupted);
        }
    }

    private static String forwarding() {
        String unattached = Side.UNATTACHED.device();
        return "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.conf." + unattached
                + ".forwarding=0 net.ipv6.conf." + unattached + ".forwarding=0\n";
    }

    private static String interfaces() {
        StringBuilder lines = new StringBuilder();
        for (Side side : Side.values()) {
            if (side != Side.LOOPBACK) {
                lines.append("link set " + side.device() + " address " + side.mac() + " mtu " + side.mtu() + "\n");
            }
        }
        return lines.toString();
    }

    private static String addresses() {
        return """
                address add 192.0.2.254/24 dev clients0
                address add 2001:db8:c::fe/64 dev clients0 nodad
                address add 10.0.0.254/24 dev servers0
                address add 2001:db8:1::fe/64 dev servers0 nodad
                address add 10.0.1.254/24 dev narrow0
                address add 2001:db8:2::fe/64 dev narrow0 nodad
                address add 10.0.2.254/24 dev unlinked0
                address add 2001:db8:3::fe/64 dev unlinked0 nodad
                address add 10.0.3.254/24 dev quiet0
                address add 2001:db8:4::fe/64 dev quiet0 nodad
                """;
    }

    /**
     * Returns the commands that add neighbour entries for the directly connected hosts. The {@code SILENT_*} roles get
     * no entry, because they simulate hosts whose MAC cannot be resolved.
     */
    private static String neighbours() {
        StringBuilder lines = new StringBuilder();
        for (Role role : Role.values()) {
            for (Family family : Family.values()) {
                String address = role.address(family).toString();
                boolean isOnLink = address.startsWith("192.0.2.")
                        || address.startsWith("10.0.")
                        || address.matches("2001:db8:[c1234]::.*");
                if (isOnLink && !role.name().startsWith("SILENT") && role != Role.LOCAL_TARGET) {
                    lines.append("neighbour add " + address + " lladdr " + role.mac() + " dev "
                            + role.side().device() + " nud permanent\n");
                }
            }
        }
        return lines.toString();
    }

    private static String routes() {
        return """
                route add 198.51.100.0/24 via 192.0.2.1
                route add 2001:db8:f::/64 via 2001:db8:c::1
                route add 203.0.113.0/24 via 192.0.2.1
                route add 2001:db8:a::/64 via 2001:db8:c::1
                route add unreachable 10.9.0.0/24
                route add unreachable 2001:db8:9::/64
                route add 10.8.0.0/24 encap ip id 1 dst 10.0.0.250 via 10.0.0.250 dev servers0
                route add 2001:db8:8::/64 encap ip6 id 1 dst 2001:db8:1::fa dev servers0
                """;
    }

    @Override
    public void close() {
        executor.shutdown();
        if (tap != null) {
            tap.close();
        }
        namespaces.close();
    }
}
