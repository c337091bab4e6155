package io.weir.failover;

import io.weir.failover.ClientProcess.AddressPair;
import io.weir.testing.Namespaces;
import io.weir.testing.Run;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * The network for failover tests: a client, several load balancers and a backend. On each load balancer, eth0 faces the
 * client and eth1 faces the backend.
 */
public final class Rack implements AutoCloseable {

    public static final String CLIENT = "client";
    public static final String BACKEND = "backend";
    public static final String SECOND_BACKEND = "backend-2";
    public static final String ROUTER = "router";
    public static final String VIP = "192.0.2.10";
    public static final String VIP6 = "2001:db8::10";

    /** The IP address of the backends' default gateway. */
    public static final String GATEWAY = "10.0.0.254";

    public static final String GATEWAY6 = "2001:db8:1::fe";
    public static final int PORT = 443;
    public static final int BACKEND_PORT = 8443;

    private static final String SWITCH = "switch";

    /** The length of each veth interface's transmit queue, in frames. */
    private static final int TX_QUEUE_FRAMES = 8192;

    /** The number of client addresses in each family. */
    private static final int CLIENT_ADDRESSES = 8;

    private final Namespaces namespaces;
    private final String prefix;
    private final List<Place> places;

    /** One of the hosts that run a load balancer, with its name and the last byte of its IPv4 address. */
    public enum Place {
        ONE("lb-1", 251),
        TWO("lb-2", 252),
        THREE("lb-3", 253),
        FOUR("lb-4", 250);

        private final String role;
        private final int lastOctet;

        Place(String role, int lastOctet) {
            this.role = role;
            this.lastOctet = lastOctet;
        }

        public String role() {
            return role;
        }

        /** The host's address on the backends' network. */
        public String address() {
            return "10.0.0." + lastOctet;
        }
    }

    /**
     * Creates the network with the given number of load balancer hosts. All resource names start with {@code prefix}.
     */
    public Rack(String prefix, int hosts) {
        this.prefix = prefix;
        this.places = List.of(Place.values()).subList(0, hosts);
        this.namespaces = new Namespaces(prefix);
        try {
            namespaces.create(SWITCH);
            in(
                    SWITCH,
                    "echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6;"
                            + "for bridge in front back; do ip link add $bridge type bridge mcast_snooping 0;"
                            + " ip link set $bridge up; done");
            createHost(CLIENT, 0);
            connectToSwitch(CLIENT, "eth0", "front", "client", 0);
            createHost(BACKEND, 0);
            connectToSwitch(BACKEND, "eth0", "back", "backend", 0);
            assignAddresses();
            for (Place place : places) {
                createHost(place);
            }
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
    }

    private void createHost(String role, int forward) {
        namespaces.create(role);
        Namespaces.sysctl(
                path(role),
                "net.ipv4.ip_local_port_range=1024 65000",
                "net.core.somaxconn=8192",
                "net.ipv4.tcp_max_syn_backlog=8192",
                "net.ipv6.conf.all.accept_dad=0",
                "net.ipv6.conf.default.accept_dad=0",
                "net.ipv6.conf.all.accept_ra=0",
                "net.ipv6.conf.default.accept_ra=0",
                "net.ipv4.ip_forward=" + forward,
                "net.ipv6.conf.all.forwarding=" + forward);
    }

    private void assignAddresses() {
        StringBuilder client = new StringBuilder();
        for (int i = 0; i < CLIENT_ADDRESSES; i++) {
            client.append("addr add 192.0.2.").append(200 + i).append("/24 dev eth0\n");
            client.append("addr add 2001:db8::").append(200 + i).append("/64 dev eth0 nodad\n");
        }
        Run.withInput(client.toString(), "nsenter", "--net=" + path(CLIENT), "ip", "-batch", "-");
        in(
                BACKEND,
                "for number in 1 2; do ip addr add 10.0.0.$number/24 dev eth0;"
                        + " ip addr add 2001:db8:1::$number/64 dev eth0 nodad; done; ip route add default via "
                        + GATEWAY
                        + "; ip route add default via " + GATEWAY6);
    }

    /** Creates a host, or recreates it after {@link #powerOff}. */
    public void createHost(Place place) {
        createHost(place.role(), 1);
        connectToSwitch(place.role(), "eth0", "front", place.role() + "-0", place.lastOctet);
        connectToSwitch(place.role(), "eth1", "back", place.role() + "-1", place.lastOctet);
        in(
                place.role(),
                "ip addr add 192.0.2." + place.lastOctet + "/24 dev eth0; ip addr add 2001:db8::" + place.lastOctet
                        + "/64 dev eth0 nodad; ip addr add " + place.address()
                        + "/24 dev eth1; ip addr add 2001:db8:1::" + place.lastOctet + "/64 dev eth1 nodad");
    }

    /** Connects a host to the switch with a veth pair, tuned to behave like a real NIC. */
    private void connectToSwitch(String role, String device, String bridge, String port, int group) {
        namespaces.connect(role, device, SWITCH, port);
        // Unlike a real NIC, a veth also receives frames addressed to other hosts. So keep the switch from flooding
        // such frames to this port.
        in(
                SWITCH,
                "ip link set " + port + " master " + bridge + " group " + group + "; bridge link set dev " + port
                        + " flood off; " + txQueueCommand(port));
        // A veth buffers only 256 frames, so add a queue to absorb bursts of retransmissions.
        in(role, txQueueCommand(device));
    }

    /**
     * Returns the command that adds a transmit queue to a veth. Since Linux 6.16, frames wait in this queue when the
     * receive ring at the veth's other end is full.
     */
    private static String txQueueCommand(String device) {
        return "tc qdisc replace dev " + device + " root pfifo limit " + TX_QUEUE_FRAMES;
    }

    /**
     * Adds ECMP routes that spread the traffic over the given hosts. The client and the backend compute their ECMP
     * hashes independently, as two separate routers would.
     */
    public void enableEcmp(Place... nextHops) {
        for (String role : List.of(CLIENT, BACKEND)) {
            in(
                    role,
                    "sysctl -qw net.ipv4.fib_multipath_hash_policy=1 net.ipv6.fib_multipath_hash_policy=1;"
                            + ecmpRouteCommands(role.equals(CLIENT), nextHops));
        }
    }

    private static String ecmpRouteCommands(boolean toVip, Place... nextHops) {
        StringBuilder v4 = new StringBuilder("ip route replace " + (toVip ? VIP : "default"));
        StringBuilder v6 = new StringBuilder("; ip -6 route replace " + (toVip ? VIP6 : "default"));
        for (Place place : nextHops) {
            v4.append(" nexthop via ").append(toVip ? "192.0.2." : "10.0.0.").append(place.lastOctet);
            v6.append(" nexthop via ")
                    .append(toVip ? "2001:db8::" : "2001:db8:1::")
                    .append(place.lastOctet);
        }
        return v4.append(v6).toString();
    }

    /**
     * Adds a router between the client and the VIPs. Also gives each backend its own host, because a shared host would
     * accept packets that were sent to the wrong backend.
     */
    void addRouter() {
        createHost(ROUTER, 1);
        connectToSwitch(ROUTER, "eth0", "front", "router-0", 0);
        connectToSwitch(ROUTER, "eth1", "back", "router-1", 0);
        // Keep each connection on one node, by making ECMP hash the 5-tuple (policy 3). The usual policy 1 would move
        // connections: on a veth it takes the hash from the sending socket, and TCP changes that hash at each timeout.
        in(
                ROUTER,
                "sysctl -qw net.ipv4.fib_multipath_hash_policy=3 net.ipv4.fib_multipath_hash_fields=0x37"
                        + " net.ipv6.fib_multipath_hash_policy=3 net.ipv6.fib_multipath_hash_fields=0x37;"
                        + " sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth1.rp_filter=0;"
                        + " ip addr add 192.0.2.1/24 dev eth0; ip addr add 2001:db8::1/64 dev eth0;"
                        + " ip addr add " + GATEWAY + "/24 dev eth1; ip addr add " + GATEWAY6 + "/64 dev eth1");
        // Make the client ignore ICMP redirects. It is on the same switch as the nodes, so a redirect would make it
        // bypass the router.
        in(
                CLIENT,
                "sysctl -qw net.ipv4.conf.all.accept_redirects=0 net.ipv4.conf.eth0.accept_redirects=0 net.ipv6.conf.eth0.accept_redirects=0;"
                        + " ip route add " + VIP + " via 192.0.2.1; ip route add " + VIP6 + " via 2001:db8::1");
        in(BACKEND, "ip addr del 10.0.0.2/24 dev eth0; ip addr del 2001:db8:1::2/64 dev eth0");
        createHost(SECOND_BACKEND, 0);
        connectToSwitch(SECOND_BACKEND, "eth0", "back", SECOND_BACKEND, 0);
        in(
                SECOND_BACKEND,
                "ip addr add 10.0.0.2/24 dev eth0; ip addr add 2001:db8:1::2/64 dev eth0; ip route add default via "
                        + GATEWAY + "; ip route add default via " + GATEWAY6);
    }

    /** Undoes {@link #enableEcmp}: traffic in both directions again goes through the VRRP master. */
    public void disableEcmp() {
        in(CLIENT, "ip route del " + VIP + "; ip -6 route del " + VIP6);
        in(BACKEND, "ip route replace default via " + GATEWAY + "; ip -6 route replace default via " + GATEWAY6);
    }

    /**
     * Disconnects both interfaces of a host with a single command. With two commands, a process on the host could react
     * to the loss of the first link while the second link still works.
     */
    public Instant disconnect(Place place) {
        return TimedCommand.run(namespaces.path(SWITCH), "ip link set group " + place.lastOctet + " down");
    }

    public void reconnect(Place place) {
        in(SWITCH, "ip link set group " + place.lastOctet + " up");
    }

    /** Removes the host. Its processes must have ended, because otherwise its namespace continues to exist. */
    public void powerOff(Place place) {
        disconnect(place);
        in(SWITCH, "ip link del " + place.role() + "-0; ip link del " + place.role() + "-1");
        namespaces.remove(place.role());
    }

    /** Returns a (client address, VIP) pair for each client address, alternating between IPv4 and IPv6. */
    static List<AddressPair> addressPairs() {
        List<AddressPair> pairs = new ArrayList<>();
        for (int i = 0; i < CLIENT_ADDRESSES; i++) {
            pairs.add(addressPair("192.0.2." + (200 + i), VIP));
            pairs.add(addressPair("2001:db8::" + (200 + i), VIP6));
        }
        return pairs;
    }

    private static AddressPair addressPair(String from, String vip) {
        return new AddressPair(new InetSocketAddress(from, 0), new InetSocketAddress(vip, PORT));
    }

    /** Returns the load balancer hosts of this network. */
    public List<Place> places() {
        return places;
    }

    List<Place> others(Place place) {
        return places.stream().filter(other -> other != place).toList();
    }

    /** Runs a shell command on a host and returns its output. The command must succeed. */
    public String in(String role, String command) {
        return namespaces.run(role, command);
    }

    public Path path(String role) {
        return namespaces.path(role);
    }

    /** Returns an HTTP client for Weir's admin API and metrics on the given host. */
    public LocalHttp http(Place place) {
        return new LocalHttp(path(place.role()));
    }

    /** Whether a host has the VIP on its interface. */
    public boolean hasVip(Place place) {
        return in(place.role(), "ip -o addr show dev eth0").contains(" " + VIP + "/");
    }

    String prefix() {
        return prefix;
    }

    @Override
    public void close() {
        namespaces.close();
    }
}
