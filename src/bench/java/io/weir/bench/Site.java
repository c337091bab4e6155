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
    private final Thread cleaner = Thread.ofPlatform().unstarted(namespaces::close);
    private int lanes;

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
        Runtime.getRuntime().addShutdownHook(cleaner);
        try {
            for (String role : List.of(CLIENT, BACKEND)) {
                namespaces.make(role);
                // Widen the ephemeral port range, so that connections in TIME_WAIT do not use up all ports.
                in(role, "echo '1024 65000' >/proc/sys/net/ipv4/ip_local_port_range");
            }
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
    }

    Lane lane(String name) {
        Lane lane = new Lane(name, ++lanes);
        String client = "c" + lane.number();
        String backend = "s" + lane.number();
        namespaces.make(name);
        namespaces.connect(name, "client0", CLIENT, client);
        namespaces.connect(name, "server0", BACKEND, backend);
        in(
                name,
                "echo 1 >/proc/sys/net/ipv4/ip_forward; ip address add " + lane.gateway()
                        + "/24 dev client0; ip address add 10.2." + lane.number() + ".1/24 dev server0");
        in(
                CLIENT,
                "ip address add 10.1." + lane.number() + ".2/24 dev " + client + "; ip route add "
                        + lane.vip() + " via " + lane.gateway() + "; ip route add 10.2." + lane.number() + ".0/24 via "
                        + lane.gateway());
        in(
                BACKEND,
                "ip address add " + lane.backend() + "/24 dev " + backend + "; ip route add 10.1." + lane.number()
                        + ".0/24 via 10.2." + lane.number() + ".1");
        return lane;
    }

    /** Turns checksum and segmentation offloads on or off, on both ends of a load balancer's two veth pairs. */
    void offloads(Lane lane, boolean on) {
        String state = on ? "on" : "off";
        String line = "ethtool -K %s tx " + state + " tso " + state + " gso " + state + " >/dev/null";
        in(CLIENT, String.format(line, "c" + lane.number()));
        in(BACKEND, String.format(line, "s" + lane.number()));
        in(lane.role(), String.format(line, "client0"));
        in(lane.role(), String.format(line, "server0"));
    }

    String in(String role, String line) {
        return namespaces.in(role, line);
    }

    Path path(String role) {
        return namespaces.path(role);
    }

    @Override
    public void close() {
        namespaces.close();
        try {
            Runtime.getRuntime().removeShutdownHook(cleaner);
        } catch (IllegalStateException alreadyEnding) {
            // The JVM is already exiting, so the shutdown hook cannot be removed. A second cleanup is harmless.
        }
    }
}
