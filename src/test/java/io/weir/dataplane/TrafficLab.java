package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.dataplane.upgrade.Takeover;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions;
import io.weir.engine.image.Write;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.Namespaces;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * A test network with three namespaces: a client, a load balancer and a target. The load balancer has the interfaces
 * "front" and "back".
 */
final class TrafficLab {

    static final String VIP = "10.0.1.1";
    static final String TARGET = "10.0.2.2";

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private static final Settings.Timeouts TIMEOUTS = new Settings.Timeouts(
            Duration.ofSeconds(300), Duration.ofSeconds(60), Duration.ofSeconds(30), Duration.ofSeconds(1));
    static final ServiceOptions NO_OPTIONS = KernelDataplaneFixture.serviceOptions(Set.of(), Duration.ZERO);

    private final Namespaces namespaces;
    private final Path pinPath;
    private final Settings settings;

    /** @param prefix the prefix of the namespaces' names */
    TrafficLab(String prefix) {
        namespaces = new Namespaces(prefix);
        pinPath = Path.of(
                "/sys/fs/bpf/weirtest-" + prefix + "-" + ProcessHandle.current().pid());
        settings = Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(1000);
        namespaces.create("client");
        namespaces.create("lb");
        namespaces.create("target");
        namespaces.connect("client", "eth0", "lb", "front");
        namespaces.connect("target", "eth0", "lb", "back");
        namespaces.run("lb", addressCommands("front", "1", "1") + addressCommands("back", "2", "1") + "true");
        namespaces.run("client", addressCommands("eth0", "1", "2") + routeCommands("1"));
        namespaces.run("target", addressCommands("eth0", "2", "2") + routeCommands("2"));
    }

    Path pinPath() {
        return pinPath;
    }

    Settings settings() {
        return settings;
    }

    /** Detaches the data path and removes the namespaces. */
    void tearDown() throws Exception {
        inNamespace("lb", () -> Detach.everythingUnder(pinPath));
        namespaces.close();
    }

    KernelDataplane open(XdpMode mode, String vip, String target) {
        return configure(reopen(settings), mode, vip, target);
    }

    /** Adds one proxy and one target to the data path. Attaches the data path to the interfaces "front" and "back". */
    static KernelDataplane configure(KernelDataplane dataplane, XdpMode mode, String vip, String target) {
        IpAddress.Family family = IpAddress.parse(vip).family();
        Image.Slice slice = new Image.Slice(8, 2);
        dataplane.apply(new Write.PutParameters(new Image.Parameters(TIMEOUTS, true, true, 0)));
        dataplane.apply(new Write.PutTarget(1, Endpoint.of(target, 8080)));
        dataplane.apply(new Write.PutSlots(slice, Image.Slots.of(1, 1)));
        dataplane.apply(new Write.PutGroup(new Image.GroupKey(1, family), slice));
        dataplane.apply(new Write.PutPort(80, 1));
        dataplane.apply(new Write.PutPort(8080, 4));
        dataplane.apply(new Write.PutService(
                new Image.ServiceKey(Optional.of(IpAddress.parse(vip)), 0, 80, 0, Protocol.TCP),
                new Image.Service(1, 1, NO_OPTIONS)));
        for (String name : List.of("front", "back")) {
            int index = NetworkInterfaces.index(name).orElseThrow();
            dataplane.apply(new Write.Attach(name, new Image.Hook(index, mode)));
        }
        return dataplane;
    }

    /**
     * Removes the proxy and the target that {@link #configure} added, detaches the interfaces, and flushes the
     * neighbour cache. After the next {@code configure}, the proxy and target counters start at zero.
     */
    void reset(KernelDataplane dataplane) throws Exception {
        inNamespace("lb", () -> {
            Image image = dataplane.read();
            image.hooks().keySet().forEach(name -> dataplane.apply(new Write.Detach(name)));
            image.services().keySet().forEach(key -> dataplane.apply(new Write.RemoveService(key)));
            image.targets().forEach((index, target) -> dataplane.apply(new Write.RemoveTarget(index, target)));
            return null;
        });
        namespaces.run("lb", "ip neighbour flush all");
    }

    /** Opens the data path as a restarted node does. */
    static KernelDataplane reopen(Settings settings) {
        return reopen(settings, _ -> {});
    }

    static KernelDataplane reopen(Settings settings, Consumer<Takeover.Step> onStep) {
        return reopen(settings, ObjectFiles.bundled(), onStep);
    }

    static KernelDataplane reopen(Settings settings, ObjectFiles files, Consumer<Takeover.Step> onStep) {
        return KernelDataplane.open(
                settings, new LoadedPrograms.Options(files, TcHook.Kind.ofKernel(), Set.of("front"), onStep));
    }

    ServerSocket listen(String target) throws Exception {
        return inNamespace("target", () -> {
            ServerSocket server = new ServerSocket();
            server.bind(new InetSocketAddress(target, 8080));
            return server;
        });
    }

    /** Both ends of a connection. */
    final class Connection implements AutoCloseable {

        private final Socket client;
        private final Socket server;

        Connection(ServerSocket listener, String vip) throws Exception {
            this(listener, vip, Optional.empty());
        }

        /** @param source the source address that the server must see, or empty to expect the client's address */
        Connection(ServerSocket listener, String vip, Optional<String> source) throws Exception {
            this("client", listener, vip, source);
        }

        /** @param role the namespace in which the client runs */
        Connection(String role, ServerSocket listener, String vip, Optional<String> source) throws Exception {
            listener.setSoTimeout(10_000);
            this.client = inNamespace(role, () -> {
                Socket socket = new Socket();
                socket.connect(new InetSocketAddress(vip, 80), 10_000);
                return socket;
            });
            this.server = listener.accept();
            client.setSoTimeout(10_000);
            server.setSoTimeout(10_000);
            assertThat(server.getInetAddress())
                    .isEqualTo(source.map(InetAddress::ofLiteral).orElse(client.getLocalAddress()));
        }

        /** Sends one byte in each direction. */
        void exchange(int value) throws IOException {
            client.getOutputStream().write(value);
            assertThat(server.getInputStream().read()).isEqualTo(value);
            server.getOutputStream().write(value + 100);
            assertThat(client.getInputStream().read()).isEqualTo(value + 100);
        }

        void sendToServer(int value) throws IOException {
            client.getOutputStream().write(value);
        }

        int receiveAtServer() throws IOException {
            return server.getInputStream().read();
        }

        void sendToClient(int value) throws IOException {
            server.getOutputStream().write(value);
        }

        int receiveAtClient() throws IOException {
            return client.getInputStream().read();
        }

        int clientPort() {
            return client.getLocalPort();
        }

        void disconnect() throws IOException {
            client.close();
            server.close();
        }

        @Override
        public void close() throws IOException {
            disconnect();
        }
    }

    static void await(BooleanSupplier condition) {
        long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime())
                    .as("the condition holds before the deadline")
                    .isLessThan(deadline);
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Like {@link #await}, but a failure shows the counter's last value. */
    static void awaitZero(LongSupplier counter) {
        try {
            await(() -> counter.getAsLong() == 0);
        } catch (AssertionError timeout) {
            throw new AssertionError("the counter is " + counter.getAsLong() + " instead of 0", timeout);
        }
    }

    private static String addressCommands(String device, String network, String host) {
        return "ip address add 10.0." + network + "." + host + "/24 dev " + device + "; ip address add 2001:db8:"
                + network + "::" + host + "/64 dev " + device + " nodad; ";
    }

    private static String routeCommands(String network) {
        return "ip route add default via 10.0." + network + ".1; ip -6 route add default via 2001:db8:" + network
                + "::1";
    }

    void run(String role, String command) {
        namespaces.run(role, command);
    }

    <T> T inNamespace(String role, Callable<T> task) throws Exception {
        return NetworkNamespace.run(namespaces.path(role), task);
    }
}
