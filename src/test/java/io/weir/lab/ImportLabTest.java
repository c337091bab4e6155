// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.importer.Dialect;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import io.weir.testing.Run;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests that Weir behaves like HAProxy, nginx or keepalived after importing their configuration. Each test
 * file starts with lines of this form:
 *
 * <pre>ask PORT [udp] [direct] [from LAST-BYTE] [name SERVER-NAME] => BEFORE => AFTER</pre>
 *
 * Each line describes twelve connections. {@code direct} selects the VIP for direct server return. LAST-BYTE
 * is the last byte of the client's address. BEFORE and AFTER are the expected results before and after the
 * server {@code a} dies:
 *
 * <ul>
 *   <li>{@code a:8 b:4}: server a answers 8 connections, and server b answers 4.
 *   <li>{@code a b}: both servers answer, in any proportion.
 *   <li>{@code one}: a single server answers all connections.
 *   <li>The suffix {@code @client}: the server sees the client's address.
 *   <li>The suffix {@code +v1}: the server receives a PROXY header.
 * </ul>
 */
@LabTest
@Tag("slow")
class ImportLabTest {

    private static final Path ROOT =
            Path.of(System.getProperty("weir.root", ".")).toAbsolutePath();
    private static final Path FILES = ROOT.resolve("src/test/resources/io/weir/config/importer");
    private static final String IPVS = ROOT.resolve("src/test/kernels/ipvs.sh").toString();
    private static final int CONNECTIONS = 12;
    private static final int GAP_MS = 250;
    private static final Duration VM_BOOT_TIMEOUT = Duration.ofMinutes(3);

    static List<String> files() throws IOException {
        Run.command("bash", IPVS);
        try (Stream<Path> files = Files.list(FILES)) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }

    @ParameterizedTest
    @MethodSource("files")
    void an_imported_configuration_selects_the_same_servers_as_the_original(String name) throws Exception {
        // Test the original load balancer, then Weir. Each is tested with all servers up, and again with one server
        // down.
        Path file = FILES.resolve(name);
        assertExpectedResponses(file, office -> startOriginal(office, file));
        assertExpectedResponses(file, office -> {
            String text = String.join(
                    "\n",
                    office.weir.start(List.of(), "import", file.toString()).awaitSuccess());
            String pins = ":pin-path \"" + office.weir.pinPath() + "\" :xdp-mode :tc";
            office.weir
                    .launch(
                            text.contains(":settings")
                                    ? text.replaceFirst("}}$", " " + pins + "}}")
                                    : text.replaceFirst("}$", " :settings {" + pins + "}}"))
                    .awaitLine(line -> line.contains(" ready: "));
        });
    }

    static Stream<String> haproxyAndNginxFiles() throws IOException {
        return files().stream().filter(name -> !name.startsWith("keepalived"));
    }

    @ParameterizedTest
    @MethodSource("haproxyAndNginxFiles")
    void the_import_warns_about_every_difference_in_behaviour(String name) throws Exception {
        assertThat(new ImportComparison(FILES.resolve(name)).run(text -> text).unreported())
                .isEmpty();
    }

    private static void startOriginal(OfficeNetwork office, Path file) {
        String name = file.getFileName().toString();
        if (name.startsWith("keepalived")) {
            office.balancer
                    .start(
                            "bash",
                            IPVS,
                            file.toString(),
                            office.lab.file("guest").toString())
                    .awaitLine(line -> line.contains("Startup complete"), VM_BOOT_TIMEOUT);
        } else {
            Dialect dialect = name.startsWith("nginx") ? Dialect.NGINX : Dialect.HAPROXY;
            List<String> command = new ArrayList<>(List.of("unshare", "--mount"));
            command.addAll(office.balancer.in(() -> OriginalProgram.commandLine(office.lab, file, dialect)));
            office.balancer.start(command.toArray(String[]::new));
        }
    }

    private static void assertExpectedResponses(Path file, Consumer<OfficeNetwork> startBalancer) throws Exception {
        List<String[]> cases = Files.readAllLines(file).stream()
                .filter(line -> line.startsWith("# ask "))
                .map(line -> line.substring(6).split(" => "))
                .toList();
        assertThat(cases).isNotEmpty();
        try (OfficeNetwork office = new OfficeNetwork(XdpMode.TC)) {
            office.client.address("eth0", "198.51.100.70/24", "198.51.100.71/24", "198.51.100.130/24");
            office.near.address("eth0", "192.0.2.23/24");
            List<MockServer> serverA = serve(office.neighbour, "a", OfficeNetwork.NEIGHBOUR.v4());
            serve(office.near, "b", OfficeNetwork.NEAR.v4());
            startMocks(office.near, "c", "192.0.2.23");
            startBalancer.accept(office);
            for (int phase : List.of(1, 2)) {
                for (String[] testCase : cases) {
                    AtomicReference<String> lastResult = new AtomicReference<>();
                    try {
                        Await.present("the responses match", Await.DEFAULT_TIMEOUT, () -> {
                            lastResult.set(send(office.client, List.of(testCase[0].split(" ")), testCase[phase]));
                            return Optional.of(lastResult.get()).filter(testCase[phase]::equals);
                        });
                    } catch (AssertionError timeout) {
                        throw new AssertionError(
                                file.getFileName() + ": " + testCase[0] + " gives " + lastResult + ", not "
                                        + testCase[phase],
                                timeout);
                    }
                }
                serverA.forEach(MockServer::close);
            }
        }
    }

    /** Starts a server that works with both NAT and direct server return. */
    private static List<MockServer> serve(Host host, String name, String address) {
        host.run("""
                sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2 net.ipv4.conf.all.accept_redirects=0 net.ipv4.conf.eth0.accept_redirects=0
                ip address add 192.0.2.81/32 dev lo
                ip route add 198.51.100.0/24 via 192.0.2.1
                ip route add default via 192.0.2.254 table 100
                ip rule add from 192.0.2.81 table 100""");
        return Stream.of(address, OfficeNetwork.SPARE.v4())
                .flatMap(ip -> startMocks(host, name, ip).stream())
                .toList();
    }

    private static List<MockServer> startMocks(Host host, String name, String address) {
        return Stream.of(8000, 8001)
                .map(port -> new MockServer(
                        host, new InetSocketAddress(address, port), name, MockServer.Checks.plain(!name.equals("c"))))
                .toList();
    }

    private static String send(Host client, List<String> words, String expected) {
        ListenerProbe request = new ListenerProbe(
                List.of(IpAddress.parse(
                        "198.51.100." + (words.contains("from") ? words.get(words.indexOf("from") + 1) : "2"))),
                IpAddress.parse(words.contains("direct") ? OfficeNetwork.SPARE.v4() : OfficeNetwork.VIP.v4()),
                Integer.parseInt(words.getFirst()),
                words.contains("udp") ? Protocol.UDP : Protocol.TCP,
                Optional.of(words.getLast()).filter(_ -> words.contains("name")));
        Map<String, Integer> counts = request.countReplies(client, CONNECTIONS, GAP_MS);
        if (counts.keySet().equals(Set.of(ListenerProbe.NO_REPLY))) {
            return ListenerProbe.NO_REPLY;
        }
        return expected.equals("one") && counts.size() == 1
                ? "one"
                : counts.entrySet().stream()
                        .map(count -> count.getKey() + (expected.contains(":") ? ":" + count.getValue() : ""))
                        .collect(Collectors.joining(" "));
    }
}
