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
     * The number of attempts before a mismatch between Weir and HAProxy or nginx is reported. One mismatch can be
     * accidental, because connections that are still closing affect the choice of server.
     */
    private static final int ATTEMPTS = 3;

    private static final int CONNECTIONS_PER_SERVER = 16;
    private static final Duration START = Duration.ofMinutes(2);

    /**
     * A difference in behavior between the original program (HAProxy or nginx) and Weir.
     *
     * @param namedBy the importer's warnings about this difference; empty if there were none
     */
    record Finding(String subject, Set<String> original, Set<String> weir, List<Difference> namedBy) {}

    /**
     * The result of a comparison.
     *
     * @param served the number of requests that the original program (HAProxy or nginx) passed to a server
     */
    record Result(int questions, int served, List<Finding> findings) {

        List<Finding> unnamed() {
            return findings.stream()
                    .filter(finding -> finding.namedBy().isEmpty())
                    .toList();
        }
    }

    /** The file cannot be compared; the message says why. */
    static final class NotComparedException extends Exception {

        private static final long serialVersionUID = 1;

        NotComparedException(String why) {
            super(why);
        }
    }

    private final Path file;
    private final Import imported;
    private final List<Difference> named;
    private final Desired desired;
    private final ImpliedNetwork network;
    private final Set<String> down = new LinkedHashSet<>();
    /** The answers that clients got through HAProxy or nginx in the current round of requests, by listener port. */
    private final Map<Integer, Set<String>> answered = new TreeMap<>();

    /** The ports on which HAProxy or nginx keeps sending some clients to a server that is down. */
    private final Set<Integer> withoutFailover = new TreeSet<>();

    private final List<Finding> findings = new ArrayList<>();
    private int asked;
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
        this.named = Difference.allOf(imported);
        this.desired = ConfigFile.parse(imported.configuration(Map.of()), "the imported file");
        this.network = new ImpliedNetwork(this.file, imported.dialect() == Dialect.NGINX, desired);
    }

    boolean breaks() {
        return imported.breaks();
    }

    /**
     * Runs the comparison. {@code edit} changes Weir's configuration file, so that a test can introduce a difference.
     */
    Result run(UnaryOperator<String> edit) throws Exception {
        try (Lab files = new Lab();
                ImpliedSite original = new ImpliedSite(network);
                ImpliedSite weir = new ImpliedSite(network)) {
            boolean needsTls = network.sockets.values().stream()
                    .flatMap(List::stream)
                    .anyMatch(check -> check.type() == HealthCheck.Type.TLS || check.type() == HealthCheck.Type.HTTPS);
            Optional<SSLContext> tls = needsTls
                    ? Optional.of(
                            Certificates.selfSigned(files.file(""), "dns:mock").server())
                    : Optional.empty();
            original.build(tls::orElseThrow);
            Program program = original.startOriginal(file, imported.dialect());
            Await.until(
                    "the original program listens",
                    () -> !program.isAlive()
                            || !original.listeningSockets(program).isEmpty());
            if (!program.isAlive()) {
                throw new NotComparedException(imported.dialect().program() + " does not start: "
                        + String.join("\n    ", program.end().errors()));
            }
            weir.build(tls::orElseThrow);
            Program node = weir.startWeir(settings -> edit.apply(imported.configuration(settings)));
            Await.until(
                    "Weir is ready",
                    START,
                    () -> !node.isAlive() || node.errors().stream().anyMatch(line -> line.contains(" ready: ")));
            if (!node.isAlive()) {
                findings.add(new Finding(
                        "the start",
                        Set.of("runs"),
                        new LinkedHashSet<>(node.end().errors()),
                        breaking()));
                return new Result(0, 0, findings);
            }
            List<Question> questions = Questions.of(original.listeningSockets(program), desired, network);
            phase(questions, original, weir);
            requireServed();
            compareChecks(original.httpChecks(), weir.httpChecks());
            chooseDown();
            down.forEach(server -> List.of(original, weir).forEach(site -> site.stop(server)));
            phase(questions, original, weir);
            return new Result(asked, served, findings);
        }
    }

    private void phase(List<Question> questions, ImpliedSite original, ImpliedSite weir) throws InterruptedException {
        // Give the health checks time to run, so that a wrongly imported check affects the results. Use a fixed sleep,
        // because HAProxy and nginx do not signal when their checks have run.
        Thread.sleep(network.detectionTime());
        answered.clear();
        int connections = Math.min(CONNECTIONS_PER_SERVER * network.largestPool(), ImpliedSite.CROWD.size());
        for (Question question : questions) {
            Optional<Finding> finding;
            Set<String> expected;
            int attempts = 0;
            do {
                var actual = CompletableFuture.supplyAsync(
                        () -> weir.ask(question, connections), Thread::startVirtualThread);
                expected = original.ask(question, connections).keySet();
                answered.computeIfAbsent(question.port(), _ -> new TreeSet<>()).addAll(expected);
                if (question.clients().size() > 1 && expected.size() > 1 && expected.contains(Question.NONE)) {
                    withoutFailover.add(question.port());
                }
                finding = compare(
                        question,
                        original.isOnBalancer(question.clients().getFirst()),
                        expected,
                        actual.join().keySet());
            } while (finding.filter(one -> one.namedBy().isEmpty()).isPresent() && ++attempts < ATTEMPTS);
            finding.ifPresent(findings::add);
            asked++;
            served += servers(expected).isEmpty() ? 0 : 1;
        }
    }

    private static List<String> servers(Set<String> answers) {
        return answers.stream()
                .filter(answer -> !answer.equals(Question.NONE) && !answer.equals(Question.ITSELF))
                .map(Question::server)
                .toList();
    }

    /**
     * Requires that HAProxy or nginx served at least one client on each port. Otherwise the comparison proves nothing.
     */
    private void requireServed() throws NotComparedException {
        for (var proxy : desired.proxies()) {
            int port = proxy.listen().ports().getFirst().first();
            if (findings.stream().allMatch(finding -> !finding.namedBy().isEmpty())
                    && servers(answered.getOrDefault(port, Set.of())).isEmpty()) {
                throw new NotComparedException(imported.dialect().program() + " serves no client on port " + port
                        + "; the mock servers may fail its checks");
            }
        }
    }

    private void chooseDown() {
        for (Set<String> answers : answered.values()) {
            List<String> servers = servers(answers);
            if (!servers.isEmpty() && servers.stream().noneMatch(down::contains)) {
                down.add(servers.getFirst());
            }
        }
    }

    private void compareChecks(Set<String> original, Set<String> weir) {
        if (!original.equals(weir)) {
            findings.add(new Finding("HTTP checks", original, weir, breaking()));
        }
    }

    private List<Difference> breaking() {
        return named.stream()
                .filter(difference -> difference.effect() == Effect.ANYTHING)
                .toList();
    }

    private Optional<Finding> compare(Question question, boolean isLocal, Set<String> original, Set<String> weir) {
        if (areAlike(question, original, weir)) {
            return Optional.empty();
        }
        List<Difference> namedBy = new ArrayList<>();
        Set<String> expected = original;
        Set<String> actual = weir;
        for (Difference difference :
                named.stream().filter(one -> one.appliesTo(question.port())).toList()) {
            Set<String> expectedBefore = expected;
            Set<String> actualBefore = actual;
            boolean coversQuestion = switch (difference.effect()) {
                case OWN_PAGE -> {
                    expected = replace(expected, answer -> answer.equals(Question.ITSELF) ? Question.NONE : answer);
                    yield false;
                }
                case CLIENT_ADDRESS -> {
                    actual = replace(
                            actual, answer -> isOnBalancer(answer) ? answer.replace(Question.SAW_CLIENT, "") : answer);
                    yield false;
                }
                case IPV4_CLIENTS -> ImpliedSite.isV4(question.address());
                case IPV6_CLIENTS -> !ImpliedSite.isV4(question.address());
                case LOCAL_CLIENTS -> isLocal;
                case LONGER_NAMES ->
                    question.serverName().filter(this::isLonger).isPresent();
                case SERVER_DOWN -> !down.isEmpty();
                case ANYTHING -> true;
            };
            if (coversQuestion) {
                return Optional.of(new Finding(subject(question), original, weir, List.of(difference)));
            }
            if (!expected.equals(expectedBefore) || !actual.equals(actualBefore)) {
                namedBy.add(difference);
            }
        }
        return Optional.of(new Finding(
                subject(question), original, weir, areAlike(question, expected, actual) ? namedBy : List.of()));
    }

    /**
     * Whether the name has too many labels to match a wildcard route. In Weir, "*.example.com" matches "a.example.com"
     * but not "b.a.example.com". HAProxy and nginx may match both.
     */
    private boolean isLonger(String name) {
        return !network.serverNames.contains(name)
                && desired.proxies().stream()
                        .flatMap(proxy -> proxy.sniRoutes().stream())
                        .map(route -> route.hostname())
                        .filter(hostname -> hostname.startsWith("*."))
                        .anyMatch(wildcard -> name.matches(".+\\..+" + Pattern.quote(wildcard.substring(1))));
    }

    private boolean isOnBalancer(String answer) {
        return network.socketsOf(Question.server(answer))
                .anyMatch(place -> place.address().isLoopback() || network.ownAddresses.contains(place.address()));
    }

    private static Set<String> replace(Set<String> answers, UnaryOperator<String> change) {
        return answers.stream().map(change).collect(Collectors.toSet());
    }

    /**
     * Whether Weir routed the request like HAProxy or nginx did. Weir uses a different hash function, so it may send a
     * client to another server of the same pool.
     */
    private boolean areAlike(Question question, Set<String> original, Set<String> weir) {
        if (original.equals(weir) || question.clients().size() > 1 || original.size() > 1 || weir.size() > 1) {
            return original.equals(weir);
        }
        String one = original.iterator().next();
        String other = weir.iterator().next();
        if (one.equals(Question.NONE) || other.equals(Question.NONE)) {
            String reached = Question.server(one.equals(Question.NONE) ? other : one);
            return withoutFailover.contains(question.port())
                    && down.stream().anyMatch(server -> network.areInterchangeable(server, reached));
        }
        return one.substring(Question.server(one).length())
                        .equals(other.substring(Question.server(other).length()))
                && network.areInterchangeable(Question.server(one), Question.server(other));
    }

    private String subject(Question question) {
        return question + (down.isEmpty() ? "" : ", with " + String.join(" and ", down) + " down");
    }
}
