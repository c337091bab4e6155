// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import io.weir.testing.Run;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A file's own program and Weir with the imported file give the same answers. Each file says in its first lines what its clients get
 * from twelve connections, while all servers live and after the server {@code a} has died:
 *
 * <pre>ask PORT [udp] [direct] [from LAST-BYTE] [name SERVER-NAME] => a:8 b:4 => b:12</pre>
 *
 * Without numbers only the servers count; {@code one} is any single server. {@code @client} says that the server saw the client's
 * address, and {@code +v1} that it got a PROXY header.
 */
@LabTest
@Tag("slow")
class ImportLabTest {

    private static final Path ROOT =
            Path.of(System.getProperty("weir.root", ".")).toAbsolutePath();
    private static final Path FILES = ROOT.resolve("src/test/resources/io/weir/importer");
    private static final String IPVS = ROOT.resolve("src/test/kernels/ipvs.sh").toString();
    private static final int CONNECTIONS = 12;
    private static final Duration EMULATED_BOOT = Duration.ofMinutes(3);

    static List<String> files() throws IOException {
        Run.command("bash", IPVS);
        try (Stream<Path> files = Files.list(FILES)) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }

    @ParameterizedTest
    @MethodSource("files")
    void the_program_and_weir_give_the_same_answers_also_with_a_dead_server(String name) throws Exception {
        Path file = FILES.resolve(name);
        answers(file, office -> original(office, file));
        answers(file, office -> {
            String text = String.join(
                    "\n",
                    office.weir.start(List.of(), "import", file.toString()).finish());
            String pins = ":pin-path \"" + office.weir.pins() + "\" :xdp-mode :tc";
            office.weir
                    .begin(
                            text.contains(":settings")
                                    ? text.replaceFirst("}}$", " " + pins + "}}")
                                    : text.replaceFirst("}$", " :settings {" + pins + "}}"))
                    .await(line -> line.contains(" ready: "));
        });
    }

    private static void original(Office office, Path file) {
        String name = file.getFileName().toString();
        if (name.startsWith("haproxy")) {
            office.balancer.start("haproxy", "-db", "-f", file.toString());
        } else if (name.startsWith("nginx")) {
            Path main = office.lab.write("nginx.conf", """
                    load_module /usr/lib/nginx/modules/ngx_stream_module.so;
                    daemon off; master_process off; error_log stderr; pid %s;
                    events {}
                    stream { include %s; }
                    """.formatted(office.lab.file("nginx.pid"), file));
            office.balancer.start("nginx", "-c", main.toString());
        } else {
            office.balancer
                    .start(
                            "bash",
                            IPVS,
                            file.toString(),
                            office.lab.file("guest").toString())
                    .await(line -> line.contains("Startup complete"), EMULATED_BOOT);
        }
    }

    private static void answers(Path file, Consumer<Office> balancer) throws Exception {
        List<String[]> questions = Files.readAllLines(file).stream()
                .filter(line -> line.startsWith("# ask "))
                .map(line -> line.substring(6).split(" => "))
                .toList();
        assertThat(questions).isNotEmpty();
        try (Office office = new Office(XdpMode.TC)) {
            office.client.address("eth0", "198.51.100.70/24", "198.51.100.71/24", "198.51.100.130/24");
            office.near.address("eth0", "192.0.2.23/24");
            List<Closeable> ofA = serve(office.neighbour, "a");
            serve(office.near, "b");
            balancer.accept(office);
            for (int phase : List.of(1, 2)) {
                for (String[] question : questions) {
                    AtomicReference<String> last = new AtomicReference<>();
                    try {
                        Await.present("it answers", Await.LONG, () -> {
                            last.set(office.client.in(() -> ask(List.of(question[0].split(" ")), question[phase])));
                            return Optional.of(last.get()).filter(question[phase]::equals);
                        });
                    } catch (AssertionError never) {
                        throw new AssertionError(
                                file.getFileName() + ": " + question[0] + " gives " + last + ", not " + question[phase],
                                never);
                    }
                }
                for (Closeable socket : ofA) {
                    socket.close();
                }
            }
        }
    }

    /** Its answers to clients pass the balancer, but for those from the VIP of direct routing. */
    private static List<Closeable> serve(Host host, String name) {
        host.run("""
                sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2 net.ipv4.conf.all.accept_redirects=0 net.ipv4.conf.eth0.accept_redirects=0
                ip address add 192.0.2.81/32 dev lo
                ip route add 198.51.100.0/24 via 192.0.2.1
                ip route add default via 192.0.2.254 table 100
                ip rule add from 192.0.2.81 table 100""");
        List<Closeable> sockets = new ArrayList<>();
        for (int port : List.of(8000, 8001)) {
            ServerSocket server = host.lab().closes(host.in(() -> new ServerSocket(port)));
            sockets.add(server);
            Thread.ofVirtual()
                    .start(() -> untilClosed(() -> {
                        Socket socket = server.accept();
                        return Thread.ofVirtual().start(() -> untilClosed(() -> answer(socket, name)));
                    }));
        }
        for (String address : name.equals("b") ? List.of("192.0.2.21", "192.0.2.23") : List.<String>of()) {
            DatagramSocket server =
                    host.lab().closes(host.in(() -> new DatagramSocket(new InetSocketAddress(address, 8000))));
            Thread.ofVirtual()
                    .start(() -> untilClosed(() -> {
                        DatagramPacket packet = new DatagramPacket(new byte[64], 64);
                        server.receive(packet);
                        packet.setData(who(name, server.getLocalAddress(), packet.getAddress())
                                .getBytes(StandardCharsets.US_ASCII));
                        server.send(packet);
                        return packet;
                    }));
        }
        return sockets;
    }

    private static void untilClosed(Callable<?> step) {
        try {
            while (true) {
                step.call();
            }
        } catch (Exception closed) {
            // The socket has been closed.
        }
    }

    private static String who(String name, InetAddress own, InetAddress client) {
        return (own.getHostAddress().endsWith(".23") ? "c" : name)
                + (client.getHostAddress().startsWith("198.") ? "@client" : "");
    }

    private static String answer(Socket socket, String name) throws IOException {
        try (socket) {
            byte[] bytes = new byte[4096];
            String request =
                    new String(bytes, 0, Math.max(0, socket.getInputStream().read(bytes)), StandardCharsets.ISO_8859_1);
            String who = who(name, socket.getLocalAddress(), socket.getInetAddress());
            boolean isHttp = request.contains(" HTTP/1.");
            String answer = isHttp
                    ? "HTTP/1.0 " + (who.equals("c") ? 503 : 200) + " X\r\nContent-Length: 0\r\n\r\n"
                    : request.startsWith("PING")
                            ? (who.equals("c") ? "-ERR\r\n" : "+PONG\r\n")
                            : who
                                    + (request.startsWith("PROXY TCP4 198.")
                                            ? "+v1"
                                            : request.contains("\nQUIT\n") ? "+v2" : "")
                                    + "\n";
            socket.getOutputStream().write(answer.getBytes(StandardCharsets.US_ASCII));
            if (!isHttp) {
                socket.getInputStream().readAllBytes();
            }
            return answer;
        }
    }

    /** All connections stay open until the last one is answered, so that those which count them have something to count. */
    private static String ask(List<String> words, String wanted) throws Exception {
        InetSocketAddress vip = new InetSocketAddress(
                words.contains("direct") ? Office.SPARE.v4() : Office.VIP.v4(), Integer.parseInt(words.getFirst()));
        InetSocketAddress own = new InetSocketAddress(
                "198.51.100." + (words.contains("from") ? words.get(words.indexOf("from") + 1) : "2"), 0);
        byte[] request = words.contains("name") ? hello(words.getLast()) : "who\n".getBytes(StandardCharsets.US_ASCII);
        Map<String, Integer> counts = new TreeMap<>();
        List<Closeable> open = new ArrayList<>();
        try {
            for (int i = 0; i < CONNECTIONS; i++) {
                counts.merge(
                        words.contains("udp") ? byUdp(own, vip, request, open) : byTcp(own, vip, request, open),
                        1,
                        Integer::sum);
            }
        } catch (IOException unanswered) {
            return counts.isEmpty() ? "none" : counts + " and then " + unanswered;
        } finally {
            for (Closeable socket : open) {
                socket.close();
            }
        }
        return wanted.equals("one") && counts.size() == 1
                ? "one"
                : counts.entrySet().stream()
                        .map(count -> count.getKey() + (wanted.contains(":") ? ":" + count.getValue() : ""))
                        .collect(Collectors.joining(" "));
    }

    private static String byTcp(InetSocketAddress own, InetSocketAddress vip, byte[] request, List<Closeable> open)
            throws IOException {
        Socket socket = new Socket();
        open.add(socket);
        socket.bind(own);
        socket.connect(vip, 1500);
        socket.setSoTimeout(1500);
        socket.getOutputStream().write(request);
        String line = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII))
                .readLine();
        return Optional.ofNullable(line).orElseThrow(EOFException::new);
    }

    private static String byUdp(InetSocketAddress own, InetSocketAddress vip, byte[] request, List<Closeable> open)
            throws IOException {
        DatagramSocket socket = new DatagramSocket(own);
        open.add(socket);
        socket.setSoTimeout(1500);
        socket.send(new DatagramPacket(request, request.length, vip));
        DatagramPacket answer = new DatagramPacket(new byte[64], 64);
        socket.receive(answer);
        return new String(answer.getData(), 0, answer.getLength(), StandardCharsets.US_ASCII);
    }

    private static byte[] hello(String name) throws Exception {
        SSLEngine engine = SSLContext.getDefault().createSSLEngine();
        SSLParameters parameters = engine.getSSLParameters();
        parameters.setServerNames(List.of(new SNIHostName(name)));
        engine.setSSLParameters(parameters);
        engine.setUseClientMode(true);
        ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), hello);
        return Arrays.copyOf(hello.array(), hello.position());
    }
}
