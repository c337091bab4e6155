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

    /** The load balancer uses this MAC address on both interfaces. */
    static final String BALANCER_MAC = "02:00:00:00:00:03";

    private final Namespaces namespaces;
    private final Thread shutdownHook;

    Router() {
        this("");
    }

    /** @param instance distinguishes the namespaces of routers that exist at the same time */
    Router(String instance) {
        this.namespaces = new Namespaces(Bench.NAME, instance);
        this.shutdownHook = Thread.ofPlatform().unstarted(namespaces::close);
        // Remove the namespaces even if the benchmark is interrupted.
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        try {
            for (String role : List.of(CLIENT, BALANCER, BACKEND)) {
                namespaces.create(role);
            }
            namespaces.connect(BALANCER, CLIENT_SIDE, CLIENT, CLIENT_END);
            namespaces.connect(BALANCER, SERVER_SIDE, BACKEND, BACKEND_END);
            namespaces.run(CLIENT, """
                    ip link set client1 address 02:00:00:00:00:01
                    ip address add 172.16.1.2/24 dev client1
                    ip -6 address add fd01::2/64 dev client1 nodad
                    ip route add default via 172.16.1.1
                    """);
            namespaces.run(BACKEND, """
                    ip link set server1 address 02:00:00:00:00:02
                    ip address add 172.16.2.2/24 dev server1
                    ip -6 address add fd20::2/64 dev server1 nodad
                    ip route add default via 172.16.2.1
                    """);
            namespaces.run(BALANCER, """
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
    <T> T callIn(String role, Callable<T> task) throws Exception {
        return NetworkNamespace.run(namespaces.path(role), task);
    }

    /** Runs a shell line in a namespace and returns its output. */
    String shell(String role, String command) {
        return namespaces.run(role, command);
    }

    Path path(String role) {
        return namespaces.path(role);
    }

    /** Reads the interface indices, MAC addresses and HZ. Must be called in the load balancer's network namespace. */
    WeirTables.Topology linkInfo(Driver driver) {
        return new WeirTables.Topology(
                ifindex(CLIENT_SIDE),
                ifindex(SERVER_SIDE),
                parseMac(CLIENT_MAC),
                parseMac(BACKEND_MAC),
                mac(CLIENT_SIDE),
                mac(SERVER_SIDE),
                jiffiesPerSecond(driver));
    }

    /** Measures the kernel's HZ, and rounds it to one of the usual values. */
    private static int jiffiesPerSecond(Driver driver) {
        long startJiffies = driver.jiffies();
        long startNanos = System.nanoTime();
        while (System.nanoTime() - startNanos < 500_000_000L) {
            Thread.onSpinWait();
        }
        double measured = (driver.jiffies() - startJiffies) / ((System.nanoTime() - startNanos) / 1e9);
        int nearest = 0;
        for (int hz : new int[] {100, 250, 300, 1000}) {
            if (Math.abs(hz - measured) < Math.abs(nearest - measured)) {
                nearest = hz;
            }
        }
        return nearest;
    }

    /** Returns the index of an interface in the calling thread's network namespace. */
    static int ifindex(String name) {
        return NetworkInterfaces.index(name).orElseThrow(() -> new IllegalStateException("no interface " + name));
    }

    /** Returns the MAC address of one of the load balancer's interfaces. */
    byte[] mac(String name) {
        return parseMac(namespaces
                .run(BALANCER, "ip -o link show " + name + " | sed 's/.*ether \\([^ ]*\\).*/\\1/'")
                .strip());
    }

    static byte[] parseMac(String mac) {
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
            Runtime.getRuntime().removeShutdownHook(shutdownHook);
        } catch (IllegalStateException shuttingDown) {
            // The JVM is already shutting down, so the hook cannot be removed. A second cleanup is harmless.
        }
    }
}
