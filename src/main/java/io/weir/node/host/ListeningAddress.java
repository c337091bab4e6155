package io.weir.node.host;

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
        if (control.cluster().enabled()) {
            all.add(ofCluster(control.cluster()));
        }
        return all;
    }

    public static List<ListeningAddress> ofHttpServers(ControlPlane control) {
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

    public static ListeningAddress ofCluster(Cluster cluster) {
        return new ListeningAddress(
                ":cluster", ":bind-address", ":bind-port", cluster.bindAddress(), cluster.bindPort());
    }

    /** Whether only one of the two can listen. In Java, either wildcard address covers both IPv4 and IPv6. */
    public boolean conflictsWith(ListeningAddress other) {
        return port == other.port
                && (address.equals(other.address) || address.isUnspecified() || other.address.isUnspecified());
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
