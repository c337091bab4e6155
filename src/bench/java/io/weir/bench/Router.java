package io.weir.bench;

import io.weir.linux.NetworkNamespace;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.testing.Namespaces;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;

/**
 * A benchmark network of three namespaces: client, load balancer and backend. The packet generator uses source
 * addresses in 10.0.0.0/8 and fd10::/64, so replies to these prefixes are routed to the client namespace.
 */
final class Router implements AutoCloseable {

    static final String CLIENT = "client";
    static final String BALANCER = "lb";
    static final String BACKEND = "backend";

    /** The load balancer's interface towards the client. Its veth peer is {@link #CLIENT_END}. */
    static final String CLIENT_SIDE = "client0";

    static final String SERVER_SIDE = "server0";
    static final String CLIENT_END = "client1";
    static final String BACKEND_END = "server1";

    static final String CLIENT_MAC = "02:00:00:00:00:01";
    static final String BACKEND_MAC = "02:00:00:00:00:02";

    /** The MAC address of both of the load balancer's interfaces. */
    static final String BALANCER_MAC = "02:00:00:00:00:03";

    private final Namespaces namespaces;
    private final Thread cleaner;

    Router() {
        this("");
    }

    /** @param instance distinguishes the namespaces of routers that exist at the same time */
    Router(String instance) {
        this.namespaces = new Namespaces(Bench.NAME, instance);
        this.cleaner = Thread.ofPlatform().unstarted(namespaces::close);
        // Remove the namespaces even if the benchmark is interrupted.
        Runtime.getRuntime().addShutdownHook(cleaner);
        try {
            for (String role : List.of(CLIENT, BALANCER, BACKEND)) {
                namespaces.make(role);
            }
            namespaces.connect(BALANCER, CLIENT_SIDE, CLIENT, CLIENT_END);
            namespaces.connect(BALANCER, SERVER_SIDE, BACKEND, BACKEND_END);
            namespaces.in(CLIENT, """
                    ip link set client1 address 02:00:00:00:00:01
                    ip address add 172.16.1.2/24 dev client1
                    ip -6 address add fd01::2/64 dev client1 nodad
                    ip route add default via 172.16.1.1
                    """);
            namespaces.in(BACKEND, """
                    ip link set server1 address 02:00:00:00:00:02
                    ip address add 172.16.2.2/24 dev server1
                    ip -6 address add fd20::2/64 dev server1 nodad
                    ip route add default via 172.16.2.1
                    """);
            namespaces.in(BALANCER, """
                    ip link set client0 address 02:00:00:00:00:03
                    ip link set server0 address 02:00:00:00:00:03
                    echo 1 >/proc/sys/net/ipv4/ip_forward
                    echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
                    ip address add 172.16.1.1/24 dev client0
                    ip address add 172.16.2.1/24 dev server0
                    ip -6 address add fd01::1/64 dev client0 nodad
                    ip -6 address add fd20::1/64 dev server0 nodad
                    ip neighbour add 172.16.1.2 lladdr 02:00:00:00:00:01 dev client0 nud permanent
                    ip neighbour add 172.16.2.2 lladdr 02:00:00:00:00:02 dev server0 nud permanent
                    ip neighbour add fd01::2 lladdr 02:00:00:00:00:01 dev client0 nud permanent
                    ip neighbour add fd20::2 lladdr 02:00:00:00:00:02 dev server0 nud permanent
                    ip route add 10.0.0.0/8 via 172.16.1.2
                    ip route add 172.20.0.0/16 via 172.16.2.2
                    ip -6 route add fd10::/64 via fd01::2
                    """);
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
    }

    /** Runs a task in the named network namespace. */
    <T> T inside(String role, Callable<T> work) throws Exception {
        return NetworkNamespace.run(namespaces.path(role), work);
    }

    /** Runs a shell line in a namespace and returns its output. */
    String in(String role, String line) {
        return namespaces.in(role, line);
    }

    Path path(String role) {
        return namespaces.path(role);
    }

    /** Reads the interface indices, MAC addresses and HZ. Must be called in the load balancer's network namespace. */
    WeirTables.Wire wire(Driver driver) {
        return new WeirTables.Wire(
                index(CLIENT_SIDE),
                index(SERVER_SIDE),
                bytes(CLIENT_MAC),
                bytes(BACKEND_MAC),
                mac(CLIENT_SIDE),
                mac(SERVER_SIDE),
                jiffiesPerSecond(driver));
    }

    /** Measures the kernel's HZ, and rounds it to one of the usual values. */
    private static int jiffiesPerSecond(Driver driver) {
        long start = driver.jiffies();
        long nanos = System.nanoTime();
        while (System.nanoTime() - nanos < 500_000_000L) {
            Thread.onSpinWait();
        }
        double measured = (driver.jiffies() - start) / ((System.nanoTime() - nanos) / 1e9);
        int nearest = 0;
        for (int hz : new int[] {100, 250, 300, 1000}) {
            if (Math.abs(hz - measured) < Math.abs(nearest - measured)) {
                nearest = hz;
            }
        }
        return nearest;
    }

    /** Returns the index of an interface in the calling thread's network namespace. */
    static int index(String name) {
        return NetworkInterfaces.index(name).orElseThrow(() -> new IllegalStateException("no interface " + name));
    }

    /** Returns the MAC address of one of the load balancer's interfaces. */
    byte[] mac(String name) {
        return bytes(namespaces
                .in(BALANCER, "ip -o link show " + name + " | sed 's/.*ether \\([^ ]*\\).*/\\1/'")
                .strip());
    }

    static byte[] bytes(String mac) {
        String[] parts = mac.split(":");
        byte[] bytes = new byte[parts.length];
        for (int i = 0; i < parts.length; i++) {
            bytes[i] = (byte) Integer.parseInt(parts[i], 16);
        }
        return bytes;
    }

    @Override
    public void close() {
        namespaces.close();
        try {
            Runtime.getRuntime().removeShutdownHook(cleaner);
        } catch (IllegalStateException alreadyEnding) {
            // The JVM is already shutting down, so the hook cannot be removed. A second cleanup is harmless.
        }
    }
}
