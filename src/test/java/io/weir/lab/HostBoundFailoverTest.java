// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests a failover of full NAT connections whose source address is the master's own. The VIPs are outside the server's
 * subnet, so Weir cannot use them as source addresses.
 */
@LabTest
class HostBoundFailoverTest {

    private static final String MOVING_VIP = "198.51.100.80";
    private static final String STAYING_VIP = "198.51.100.81";

    /** The master gives up this address too, but the client has a route to it through the master. */
    private static final String ROUTED_VIP = "198.51.100.82";

    private static final int REQUEST_INTERVAL_MS = 500;
    private static final int TIMEOUT_MS = 60_000;

    private final Lab lab = new Lab();
    private final Switch lan = new Switch(lab);
    private final Host client = lan.addHost("client", 10);
    private final Host server = lan.addHost("web", 21);
    private final Host master = lan.addHost("lb1", 1);
    private final Host backup = lan.addHost("lb2", 2);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void the_old_master_resets_the_connections_of_the_vip_that_it_has_lost() throws IOException {
        client.ip("route add 198.51.100.0/24 dev eth0");
        client.ip("route add " + ROUTED_VIP + " via 192.0.2.1");
        master.address("eth0", MOVING_VIP + "/32", STAYING_VIP + "/32", ROUTED_VIP + "/32");
        lab.writeKey("keyring");
        List.of(launch(master, 1), launch(backup, 2))
                .forEach(node -> node.awaitLine(line -> line.contains(" ready: ")));
        ServerSocket listener = listen(8080);
        ServerSocket routedListener = listen(8081);
        Socket routedClient = connect(ROUTED_VIP, 80);
        Socket routedServer = accept(routedListener);
        Socket stayingClient = connect(STAYING_VIP, 80);
        Socket stayingServer = accept(listener);
        Socket idleClient = connect(MOVING_VIP, 80);
        Socket idleServer = accept(listener);
        // This client sends no ClientHello, so the master connects to the server only after the failover.
        Socket lateClient = connect(MOVING_VIP, 443);

        master.ip("address delete " + ROUTED_VIP + "/32 dev eth0");
        master.ip("address delete " + MOVING_VIP + "/32 dev eth0");
        backup.address("eth0", MOVING_VIP + "/32");
        client.ip("neighbour flush all");
        Socket lateServer = accept(listener);

        idleServer.setSoTimeout(REQUEST_INTERVAL_MS);
        Await.until("the old master resets the idle connection", Duration.ofMillis(TIMEOUT_MS), () -> {
            openAndCloseRoutedConnection(routedListener);
            Throwable failure = catchThrowable(() -> idleServer.getInputStream().read());
            if (failure instanceof SocketTimeoutException) {
                return false;
            }
            assertThat(failure).hasMessage("Connection reset");
            return true;
        });
        for (Socket socket : List.of(lateServer, idleClient, lateClient)) {
            assertThatThrownBy(() -> socket.getInputStream().read()).hasMessage("Connection reset");
        }
        LabAdminClient api = new LabAdminClient(master);
        Await.until(
                "the old master counts only the connections that still reach it",
                () -> api.get("traffic")
                                .path("targets")
                                .valueStream()
                                .mapToLong(row -> row.at("/volume/open").asLong())
                                .sum()
                        == 2);
        stayingClient.getOutputStream().write('a');
        assertThat(stayingServer.getInputStream().read()).isEqualTo('a');
        routedClient.getOutputStream().write('b');
        assertThat(routedServer.getInputStream().read()).isEqualTo('b');
    }

    private void openAndCloseRoutedConnection(ServerSocket listener) {
        try {
            connect(ROUTED_VIP, 80).close();
            accept(listener).close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private ServerSocket listen(int port) throws IOException {
        ServerSocket listener =
                lab.autoClose(server.in(ServerSocketChannel::open).socket());
        listener.bind(new InetSocketAddress(port));
        listener.setSoTimeout(TIMEOUT_MS);
        return listener;
    }

    private Socket connect(String vip, int port) throws IOException {
        Socket socket = lab.autoClose(client.in(SocketChannel::open).socket());
        socket.connect(new InetSocketAddress(InetAddress.ofLiteral(vip), port), TIMEOUT_MS);
        return socket;
    }

    private Socket accept(ServerSocket listener) throws IOException {
        Socket socket = lab.autoClose(listener.accept());
        socket.setSoTimeout(TIMEOUT_MS);
        return socket;
    }

    private Program launch(Host host, int number) {
        Weir weir = new Weir(host, "lb" + number);
        return weir.launch("""
                {:proxies [{:name "web" :mode :full-nat :listen {:interfaces ["eth0"] :addresses ["%s" "%s"] :port 80}
                            :default-target "192.0.2.21:8080"}
                           {:name "tls" :mode :full-nat :listen {:interfaces ["eth0"] :address "%1$s" :port 443}
                            :default-target "192.0.2.21:8080"
                            :sni-routes [{:sni-hostname "a.test" :target {:ip "192.0.2.21" :port 8443}}]}
                           {:name "routed" :mode :full-nat :listen {:interfaces ["eth0"] :address "%s" :port 80}
                            :default-target "192.0.2.21:8081"}]
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections 2000 :admin-api {:enabled true}
                            :cluster {:enabled true :node-id "lb%d" :bind-address "192.0.2.%5$d" :seeds ["192.0.2.%d:7946"]
                                      :keyring-file "%s"}}}
                """.formatted(
                        MOVING_VIP, STAYING_VIP, ROUTED_VIP, weir.pinPath(), number, 3 - number, lab.file("keyring")));
    }
}
