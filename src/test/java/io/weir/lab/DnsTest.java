package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.BuiltProgram;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Rcode;

/** Tests name resolution in a separate process, with dnsmasq as the host's only DNS server. */
@LabTest
class DnsTest {

    private static final String MANY_RECORDS = IntStream.rangeClosed(1, 150)
            .mapToObj(i -> "10.1.0." + i + " many.site.test\n")
            .collect(Collectors.joining());

    private static final String RECORDS = """
            10.0.0.2 web.site.test
            10.0.0.1 web.site.test
            2001:db8::1 web.site.test
            """ + MANY_RECORDS;

    /** Covers a search domain, an alias, the hosts file, and an answer so large that it needs TCP. */
    @Test
    void each_kind_of_host_name_resolves_to_its_addresses() {
        try (Lab lab = new Lab()) {
            Host node = lab.host("node");
            Dnsmasq.serve(node, RECORDS);
            Program resolver = startResolver(
                    node, "web", "alias.site.test", "many.site.test", "localhost", "fixed.test", "no.site.test");

            resolver.awaitLine(line -> line.equals("resolved web [10.0.0.1, 10.0.0.2, 2001:db8::1]"));
            resolver.awaitLine(line -> line.equals("resolved alias.site.test [10.0.0.1, 10.0.0.2, 2001:db8::1]"));
            resolver.awaitLine(
                    line -> line.startsWith("resolved many.site.test [10.1.0.1, ") && line.split(",").length == 150);
            resolver.awaitLine(line -> line.equals("resolved localhost [127.0.0.1, ::1]"));
            resolver.awaitLine(line -> line.equals("resolved fixed.test [192.0.2.9]"));
            resolver.awaitLine(line -> line.equals("failed no.site.test [] no such name"));
        }
    }

    @Test
    void a_host_name_keeps_its_last_addresses_until_a_new_lookup_succeeds() throws Exception {
        try (Lab lab = new Lab()) {
            Host node = lab.host("node");
            Program server = Dnsmasq.serve(node, RECORDS);
            Program resolver = startResolver(node, "web.site.test");
            resolver.awaitLine(line -> line.startsWith("resolved web.site.test [10.0.0.1, "));

            server.stop();
            resolver.awaitLine(line -> line.equals(
                    "failed web.site.test [10.0.0.1, 10.0.0.2, 2001:db8::1] the DNS server's port is unreachable"));
            server = Dnsmasq.serve(node, "10.0.0.3 web.site.test\n");
            resolver.awaitLine(line -> line.equals("resolved web.site.test [10.0.0.3]"));
            server.stop();
            server = Dnsmasq.serve(node, "10.0.0.3 other.site.test\n");
            resolver.awaitLine(line -> line.equals("failed web.site.test [10.0.0.3] no such name"));
            server.stop();
            try (FailingDnsServer _ = FailingDnsServer.start(node, Rcode.SERVFAIL)) {
                resolver.awaitLine(
                        line -> line.equals("failed web.site.test [10.0.0.3] the DNS server failed (SERVFAIL)"));
            }
            try (FailingDnsServer _ = FailingDnsServer.start(node, -1)) {
                resolver.awaitLine(
                        line -> line.equals("failed web.site.test [10.0.0.3] no DNS server answered in time"));
            }
            server = Dnsmasq.serve(node, "10.0.0.4 web.site.test\n");
            resolver.awaitLine(line -> line.equals("resolved web.site.test [10.0.0.4]"));

            String stored = "web.site.test 10.0.0.4\n";
            Await.until("the addresses are stored", () -> read(cacheFile(lab)).equals(stored));
            server.stop();
            resolver.stop();
            Program restarted = startResolver(node, "web.site.test", "other.site.test");
            restarted.awaitLine(line -> line.startsWith("failed web.site.test [10.0.0.4] "));
            restarted.awaitLine(line -> line.startsWith("failed other.site.test [] "));
            assertThat(read(cacheFile(lab))).isEqualTo(stored);
        }
    }

    private static Path cacheFile(Lab lab) {
        return lab.file("names");
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException absent) {
            return "";
        }
    }

    /** A DNS server that answers with errors or not at all. */
    private record FailingDnsServer(DatagramSocket socket, ExecutorService receiver) implements AutoCloseable {

        static FailingDnsServer start(Host host, int rcode) {
            DatagramSocket socket = host.in(() -> new DatagramSocket(53, InetAddress.ofLiteral("127.0.0.1")));
            FailingDnsServer server = new FailingDnsServer(
                    socket,
                    Executors.newSingleThreadExecutor(
                            Thread.ofPlatform().daemon().factory()));
            server.receiver.execute(() -> server.serve(rcode));
            return server;
        }

        private void serve(int rcode) {
            DatagramPacket packet = new DatagramPacket(new byte[1500], 1500);
            try {
                while (true) {
                    packet.setLength(1500);
                    socket.receive(packet);
                    if (rcode >= 0) {
                        Message answer = new Message(Arrays.copyOf(packet.getData(), packet.getLength()));
                        answer.getHeader().setFlag(Flags.QR);
                        answer.getHeader().setRcode(rcode);
                        packet.setData(answer.toWire());
                        socket.send(packet);
                        packet.setData(new byte[1500]);
                    }
                }
            } catch (IOException closed) {
                // the socket was closed at the end of the test
            }
        }

        /**
         * Closes the socket and waits for the receiving thread to exit. Until then, no other server can bind the port.
         */
        @Override
        public void close() {
            socket.close();
            receiver.close();
        }
    }

    /** Starts a {@link ResolverProcess} with its own resolv.conf and hosts file, in a private mount namespace. */
    private static Program startResolver(Host host, String... names) {
        Lab lab = host.lab();
        Path resolv = lab.write("resolv.conf", "nameserver 127.0.0.1\nsearch site.test\n");
        Path hosts = lab.write("hosts", "127.0.0.1 localhost\n::1 localhost\n192.0.2.9 fixed.test\n");
        String mounts =
                "mount --bind " + resolv + " /etc/resolv.conf; mount --bind " + hosts + " /etc/hosts; exec \"$@\"";
        List<String> command = new ArrayList<>(List.of("unshare", "-m", "sh", "-ec", mounts, "sh"));
        command.addAll(BuiltProgram.commandForClass(
                ResolverProcess.class, cacheFile(lab).toString()));
        command.addAll(List.of(names));
        return host.start(command.toArray(String[]::new));
    }
}
