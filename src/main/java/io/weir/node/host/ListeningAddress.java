package io.weir.node.host;

import io.weir.cluster.AdvertisedAddress;
import io.weir.model.AdminApi;
import io.weir.model.Cluster;
import io.weir.model.ControlPlane;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.ArrayList;
import java.util.List;

/** An address and port on which the Weir process listens, with the names of the configuration keys that set them. */
public record ListeningAddress(String section, String addressKey, String portKey, IpAddress address, int port) {

    public static List<ListeningAddress> of(ControlPlane control) {
        List<ListeningAddress> all = new ArrayList<>(ofHttpServers(control));
        Cluster cluster = control.cluster();
        if (cluster.enabled()) {
            all.add(new ListeningAddress(
                    ":cluster", ":bind-address", ":bind-port", cluster.bindAddress(), cluster.bindPort()));
        }
        return all;
    }

    private static List<ListeningAddress> ofHttpServers(ControlPlane control) {
        AdminApi admin = control.adminApi();
        ControlPlane.Metrics metrics = control.metrics();
        List<ListeningAddress> all = new ArrayList<>();
        if (admin.enabled()) {
            all.add(new ListeningAddress(":admin-api", ":bind", ":port", admin.bind(), admin.port()));
        }
        if (metrics.enabled()) {
            all.add(new ListeningAddress(":metrics", ":bind", ":port", metrics.bind(), metrics.port()));
        }
        return all;
    }

    /**
     * Returns an error for each HTTP server that needs the cluster's port. The parser cannot refuse such a file: the
     * result of {@code :bind-address :auto} depends on the host, and the Java API starts no HTTP servers.
     *
     * @throws IllegalStateException if the ports are equal, and this host has no address for {@code :auto}
     */
    public static List<String> clusterPortConflicts(ControlPlane control) {
        Cluster cluster = control.cluster();
        return ofHttpServers(control).stream()
                // Compare the ports first, because resolving :auto can wait for DNS.
                .filter(server -> cluster.enabled() && server.port == cluster.bindPort())
                .filter(server ->
                        server.overlaps(AdvertisedAddress.resolveAuto(cluster).bindAddress()))
                .map(server -> server.portKey + " of " + server.section + " is " + server.port
                        + ", which is also :bind-port of :cluster: use different ports")
                .toList();
    }

    /** Whether the two addresses cannot share a port. In Java, either wildcard address covers both IPv4 and IPv6. */
    private boolean overlaps(IpAddress other) {
        return address.equals(other) || address.isUnspecified() || other.isUnspecified();
    }

    /** Whether this host has the address, or allows binding to any address ({@code ip_nonlocal_bind}). */
    public boolean isBindable() {
        return canBind(0);
    }

    public boolean isFree() {
        return canBind(port);
    }

    /** Tests whether the port can be bound, without blocking a real server from using it. */
    private boolean canBind(int localPort) {
        try (SocketChannel socket = SocketChannel.open()) {
            socket.setOption(StandardSocketOptions.SO_REUSEADDR, true)
                    .bind(new InetSocketAddress(address.toInetAddress(), localPort));
            return true;
        } catch (IOException | UnsupportedAddressTypeException refused) {
            return false;
        }
    }
}
