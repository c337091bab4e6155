package io.weir.bench;

import io.weir.testing.Namespaces;
import java.nio.file.Path;
import java.util.List;

/**
 * A test network with several load balancers between one client and one backend. Each load balancer runs in its own
 * network namespace ({@link Lane}), so a benchmark can switch between them without restarts.
 */
final class Site implements AutoCloseable {

    static final String CLIENT = "client";
    static final String BACKEND = "backend";

    private final Namespaces namespaces = new Namespaces(Bench.NAME);
    private final Thread shutdownHook = Thread.ofPlatform().unstarted(namespaces::close);
    private int laneCount;

    /**
     * The network namespace of one load balancer under test, with the interfaces client0 and server0.
     *
     * @param role the name of the namespace
     */
    record Lane(String role, int number) {

        /** The load balancer's address on its link to the client. */
        String gateway() {
            return "10.1." + number + ".1";
        }

        /** The VIP of this load balancer. No interface needs this address, because the client has a route for it. */
        String vip() {
            return "192.0.2." + number;
        }

        /** The backend's address on its link to this load balancer. */
        String backend() {
            return "10.2." + number + ".2";
        }
    }

    Site() {
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        try {
            for (String role : List.of(CLIENT, BACKEND)) {
                namespaces.create(role);
                // Widen the ephemeral port range, so that connections in TIME_WAIT do not use up all ports.
                shell(role, "echo '1024 65000' >/proc/sys/net/ipv4/ip_local_port_range");
            }
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
    }

    Lane addLane(String name) {
        Lane lane = new Lane(name, ++laneCount);
        String client = "c" + lane.number();
        String backend = "s" + lane.number();
        namespaces.create(name);
        namespaces.connect(name, "client0", CLIENT, client);
        namespaces.connect(name, "server0", BACKEND, backend);
        shell(
                name,
                "echo 1 >/proc/sys/net/ipv4/ip_forward; ip address add " + lane.gateway()
                        + "/24 dev client0; ip address add 10.2." + lane.number() + ".1/24 dev server0");
        shell(
                CLIENT,
                "ip address add 10.1." + lane.number() + ".2/24 dev " + client + "; ip route add "
                        + lane.vip() + " via " + lane.gateway() + "; ip route add 10.2." + lane.number() + ".0/24 via "
                        + lane.gateway());
        shell(
                BACKEND,
                "ip address add " + lane.backend() + "/24 dev " + backend + "; ip route add 10.1." + lane.number()
                        + ".0/24 via 10.2." + lane.number() + ".1");
        return lane;
    }

    /** Turns checksum and segmentation offloads on or off, on both ends of a load balancer's two veth pairs. */
    void setOffloads(Lane lane, boolean enabled) {
        String state = enabled ? "on" : "off";
        String command = "ethtool -K %s tx " + state + " tso " + state + " gso " + state + " >/dev/null";
        shell(CLIENT, String.format(command, "c" + lane.number()));
        shell(BACKEND, String.format(command, "s" + lane.number()));
        shell(lane.role(), String.format(command, "client0"));
        shell(lane.role(), String.format(command, "server0"));
    }

    String shell(String role, String command) {
        return namespaces.run(role, command);
    }

    Path path(String role) {
        return namespaces.path(role);
    }

    @Override
    public void close() {
        namespaces.close();
        try {
            Runtime.getRuntime().removeShutdownHook(shutdownHook);
        } catch (IllegalStateException shuttingDown) {
            // The JVM is already exiting, so the shutdown hook cannot be removed. A second cleanup is harmless.
        }
    }
}
