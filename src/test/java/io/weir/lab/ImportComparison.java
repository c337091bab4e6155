// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.config.ConfigFile;
import io.weir.config.importer.Dialect;
import io.weir.config.importer.Difference;
import io.weir.config.importer.Import;
import io.weir.config.importer.Import.Effect;
import io.weir.config.importer.Imports;
import io.weir.model.Desired;
import io.weir.model.HealthCheck;
import io.weir.probe.Certificates;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.SSLContext;

/**
 * Checks that Weir behaves like HAProxy or nginx after importing their configuration file. Weir and the original
 * program run in two identical networks.
 *
 * <p>The check compares which servers the clients reach, and which client addresses the servers see. It runs once with
 * all servers up, and again after stopping one server per listener port.
 */
final class ImportComparison {

    /**
     * How many times to try before reporting a mismatch. Connections that are still closing can skew a single attempt.
     */
    private static final int ATTEMPTS = 3;

    private static final int CONNECTIONS_PER_SERVER = 16;
    private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

    /**
     * A difference in behavior between the original program (HAProxy or nginx) and Weir.
     *
     * @param warnings the importer's warnings about this difference; empty if there were none
     */
    record Finding(String subject, Set<String> original, Set<String> weir, List<Difference> warnings) {}

    /**
     * The result of a comparison.
     *
     * @param served the number of requests that the original program (HAProxy or nginx) passed to a server
     */
    record Result(int requests, int served, List<Finding> findings) {

        List<Finding> unreported() {
            return findings.stream()
                    .filter(finding -> finding.warnings().isEmpty())
                    .toList();
        }
    }

    /** The file cannot be compared; the message says why. */
    static final class NotComparedException extends Exception {

        private static final long serialVersionUID = 1;

        NotComparedException(String reason) {
            super(reason);
        }
    }

    private final Path file;
    private final Import imported;
    private final List<Difference> reportedDifferences;
    private final Desired desired;
    private final ImpliedNetwork network;
    private final Set<String> stoppedServers = new LinkedHashSet<>();
    /** The answers that clients got through HAProxy or nginx in the current round of requests, by listener port. */
    private final Map<Integer, Set<String>> responsesByPort = new TreeMap<>();

    /** The ports on which HAProxy or nginx keeps sending some clients to a server that is down. */
    private final Set<Integer> withoutFailover = new TreeSet<>();

    private final List<Finding> findings = new ArrayList<>();
    private int requestCount;
    private int served;

    ImportComparison(Path file) throws Exception {
        this.file = file.toAbsolutePath();
        this.imported = Import.of(
                this.file,
                Optional.empty(),
                new Import.Host("balancer", name -> Optional.ofNullable(System.getenv(name)), Imports::errors));
        if (imported.dialect() == Dialect.KEEPALIVED) {
            throw new NotComparedException("it is a file of keepalived");
        }
        this.reportedDifferences = Difference.allOf(imported);
        this.desired = ConfigFile.parse(imported.configuration(Map.of()), "the imported file");
        this.network = new ImpliedNetwork(this.file, imported.dialect() == Dialect.NGINX, desired);
    }

    boolean hasBreakingDifferences() {
        return imported.hasBreakingRemarks();
    }

    /**
     * Runs the comparison. {@code edit} changes Weir's configuration file, so that a test can introduce a difference.
     */
    Result run(UnaryOperator<String> edit) throws Exception {
        try (Lab scratch = new Lab();
                ImpliedSite original = new ImpliedSite(network);
                ImpliedSite weir = new ImpliedSite(network)) {
            boolean needsTls = network.sockets.values().stream()
                    .flatMap(List::stream)
                    .anyMatch(check -> check.type() == HealthCheck.Type.TLS || check.type() == HealthCheck.Type.HTTPS);
            Optional<SSLContext> tls = needsTls
                    ? Optional.of(Certificates.selfSigned(scratch.file(""), "dns:mock")
                            .server())
                    : Optional.empty();
            original.build(tls::orElseThrow);
            Program program = original.startOriginal(file, imported.dialect());
            Await.until(
                    "the original program listens",
                    () -> !program.isAlive()
                            || !original.listeningSockets(program).isEmpty());
            if (!program.isAlive()) {
                throw new NotComparedException(imported.dialect().program() + " does not start: "
                        + String.join("\n    ", program.awaitExit().errors()));
            }
            weir.build(tls::orElseThrow);
            Program node = weir.startWeir(settings -> edit.apply(imported.configuration(settings)));
            Await.until(
                    "Weir is ready",
                    START_TIMEOUT,
                    () -> !node.isAlive() || node.errors().stream().anyMatch(line -> line.contains(" ready: ")));
            if (!node.isAlive()) {
                findings.add(new Finding(
                        "the start",
                        Set.of("runs"),
                        new LinkedHashSet<>(node.awaitExit().errors()),
                        breakingDifferences()));
                return new Result(0, 0, findings);
            }
            List<ListenerProbe> requests = ListenerProbes.of(original.listeningSockets(program), desired, network);
            compareRequests(requests, original, weir);
            requireServed();
            compareChecks(original.httpChecks(), weir.httpChecks());
            chooseServersToStop();
            stoppedServers.forEach(server -> List.of(original, weir).forEach(site -> site.stop(server)));
            compareRequests(requests, original, weir);
            return new Result(requestCount, served, findings);
        }
    }

    private void compareRequests(List<ListenerProbe> requests, ImpliedSite original, ImpliedSite weir)
            throws InterruptedException {
        // Wait for the health checks to run. HAProxy and nginx do not signal this, so just sleep.
        Thread.sleep(network.detectionTime());
        responsesByPort.clear();
        int connections = Math.min(CONNECTIONS_PER_SERVER * network.largestPoolSize(), ImpliedSite.MANY_CLIENTS.size());
        for (ListenerProbe request : requests) {
            Optional<Finding> finding;
            Set<String> expected;
            int attempts = 0;
            do {
                var actual = CompletableFuture.supplyAsync(
                        () -> weir.send(request, connections), Thread::startVirtualThread);
                expected = original.send(request, connections).keySet();
                responsesByPort
                        .computeIfAbsent(request.port(), _ -> new TreeSet<>())
                        .addAll(expected);
                if (request.clients().size() > 1 && expected.size() > 1 && expected.contains(ListenerProbe.NO_REPLY)) {
                    withoutFailover.add(request.port());
                }
                finding = compare(
                        request,
                        original.isOnBalancer(request.clients().getFirst()),
                        expected,
                        actual.join().keySet());
            } while (finding.filter(mismatch -> mismatch.warnings().isEmpty()).isPresent() && ++attempts < ATTEMPTS);
            finding.ifPresent(findings::add);
            requestCount++;
            served += servers(expected).isEmpty() ? 0 : 1;
        }
    }

    private static List<String> servers(Set<String> responses) {
        return responses.stream()
                .filter(response ->
                        !response.equals(ListenerProbe.NO_REPLY) && !response.equals(ListenerProbe.BALANCER_REPLY))
                .map(ListenerProbe::server)
                .toList();
    }

    /**
     * Requires that HAProxy or nginx served at least one client on each port. Otherwise the comparison proves nothing.
     */
    private void requireServed() throws NotComparedException {
        for (var proxy : desired.proxies()) {
            int port = proxy.listen().ports().getFirst().first();
            if (findings.stream().allMatch(finding -> !finding.warnings().isEmpty())
                    && servers(responsesByPort.getOrDefault(port, Set.of())).isEmpty()) {
                throw new NotComparedException(imported.dialect().program() + " serves no client on port " + port
                        + "; the mock servers may fail its checks");
            }
        }
    }

    private void chooseServersToStop() {
        for (Set<String> responses : responsesByPort.values()) {
            List<String> servers = servers(responses);
            if (!servers.isEmpty() && servers.stream().noneMatch(stoppedServers::contains)) {
                stoppedServers.add(servers.getFirst());
            }
        }
    }

    private void compareChecks(Set<String> original, Set<String> weir) {
        if (!original.equals(weir)) {
            findings.add(new Finding("HTTP checks", original, weir, breakingDifferences()));
        }
    }

    private List<Difference> breakingDifferences() {
        return reportedDifferences.stream()
                .filter(difference -> difference.effect() == Effect.ANYTHING)
                .toList();
    }

    private Optional<Finding> compare(ListenerProbe request, boolean isLocal, Set<String> original, Set<String> weir) {
        if (areEquivalent(request, original, weir)) {
            return Optional.empty();
        }
        List<Difference> warnings = new ArrayList<>();
        Set<String> expected = original;
        Set<String> actual = weir;
        for (Difference difference : reportedDifferences.stream()
                .filter(reported -> reported.appliesTo(request.port()))
                .toList()) {
            Set<String> expectedBefore = expected;
            Set<String> actualBefore = actual;
            boolean coversRequest = switch (difference.effect()) {
                case OWN_PAGE -> {
                    expected = replace(
                            expected,
                            response ->
                                    response.equals(ListenerProbe.BALANCER_REPLY) ? ListenerProbe.NO_REPLY : response);
                    yield false;
                }
                case CLIENT_ADDRESS -> {
                    actual = replace(
                            actual,
                            response -> isOnBalancer(response)
                                    ? response.replace(ListenerProbe.SAW_CLIENT_SUFFIX, "")
                                    : response);
                    yield false;
                }
                case IPV4_CLIENTS -> ImpliedSite.isV4(request.address());
                case IPV6_CLIENTS -> !ImpliedSite.isV4(request.address());
                case LOCAL_CLIENTS -> isLocal;
                case LONGER_NAMES ->
                    request.serverName().filter(this::isTooDeepForWildcard).isPresent();
                case SERVER_DOWN -> !stoppedServers.isEmpty();
                case ANYTHING -> true;
            };
            if (coversRequest) {
                return Optional.of(new Finding(subject(request), original, weir, List.of(difference)));
            }
            if (!expected.equals(expectedBefore) || !actual.equals(actualBefore)) {
                warnings.add(difference);
            }
        }
        return Optional.of(new Finding(
                subject(request), original, weir, areEquivalent(request, expected, actual) ? warnings : List.of()));
    }

    /**
     * Whether the name has too many labels to match a wildcard route. In Weir, "*.example.com" matches "a.example.com"
     * but not "b.a.example.com". HAProxy and nginx may match both.
     */
    private boolean isTooDeepForWildcard(String name) {
        return !network.serverNames.contains(name)
                && desired.proxies().stream()
                        .flatMap(proxy -> proxy.sniRoutes().stream())
                        .map(route -> route.hostname())
                        .filter(hostname -> hostname.startsWith("*."))
                        .anyMatch(wildcard -> name.matches(".+\\..+" + Pattern.quote(wildcard.substring(1))));
    }

    private boolean isOnBalancer(String response) {
        return network.socketsOf(ListenerProbe.server(response))
                .anyMatch(socket ->
                        socket.address().isLoopback() || network.balancerAddresses.contains(socket.address()));
    }

    private static Set<String> replace(Set<String> responses, UnaryOperator<String> change) {
        return responses.stream().map(change).collect(Collectors.toSet());
    }

    /**
     * Whether Weir routed the request like HAProxy or nginx did. Weir uses a different hash function, so it may send a
     * client to another server of the same pool.
     */
    private boolean areEquivalent(ListenerProbe request, Set<String> original, Set<String> weir) {
        if (original.equals(weir) || request.clients().size() > 1 || original.size() > 1 || weir.size() > 1) {
            return original.equals(weir);
        }
        String originalResponse = original.iterator().next();
        String weirResponse = weir.iterator().next();
        if (originalResponse.equals(ListenerProbe.NO_REPLY) || weirResponse.equals(ListenerProbe.NO_REPLY)) {
            String reached = ListenerProbe.server(
                    originalResponse.equals(ListenerProbe.NO_REPLY) ? weirResponse : originalResponse);
            return withoutFailover.contains(request.port())
                    && stoppedServers.stream().anyMatch(server -> network.areInterchangeable(server, reached));
        }
        return originalResponse
                        .substring(ListenerProbe.server(originalResponse).length())
                        .equals(weirResponse.substring(
                                ListenerProbe.server(weirResponse).length()))
                && network.areInterchangeable(
                        ListenerProbe.server(originalResponse), ListenerProbe.server(weirResponse));
    }

    private String subject(ListenerProbe request) {
        return request + (stoppedServers.isEmpty() ? "" : ", with " + String.join(" and ", stoppedServers) + " down");
    }
}
