package io.weir.cluster.facts;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Conditions;
import io.weir.model.Cluster.Sync;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests how the nodes of a cluster split the health checks among themselves, from the view of one node. */
class DividedChecksTest extends FactExchangeFixture {

    private static final FactKey HEALTH_KEY = new FactKey(TARGET, Kind.HEALTH);
    private static final Set<ProxyTarget> TARGETS = IntStream.rangeClosed(1, 30)
            .mapToObj(i -> new ProxyTarget("web", Endpoint.of("10.0.0." + i, 80)))
            .collect(Collectors.toUnmodifiableSet());
    private static final Map<ProxyTarget, HealthCheck> CHECKS = forAllTargets(HealthCheck.DEFAULT);
    private static final Sync SHARED_CHECKS = new Sync(true, true, true, true, OptionalInt.of(2));

    @Test
    void health_checks_are_divided_only_among_peers_with_the_same_check_configuration() {
        FactExchange exchange = exchange(SHARED_CHECKS);
        exchange.peerUp(OTHER_PEER, at(0));
        exchange.setChecks(CHECKS, at(1));
        long fingerprint = ((FactFrame.Digest) sent.getLast()).checksHash();
        exchange.onFrame(PEER, digest(fingerprint), at(2));
        exchange.onFrame(OTHER_PEER, digest(fingerprint + 1), at(3));
        assertThat(updates.remoteCheckers).isEmpty();

        exchange.onFrame(OTHER_PEER, digest(fingerprint), at(4));
        assertThat(updates.remoteCheckers).isNotEmpty();
        assertThat(updates.remoteCheckers.values()).allMatch(Set.of(PEER, OTHER_PEER)::equals);
        assertThat(updates.remoteCheckers.size()).isLessThan(TARGETS.size());

        exchange.peerDied(OTHER_PEER, at(5));
        assertThat(updates.remoteCheckers).isEmpty();
    }

    private static Map<ProxyTarget, HealthCheck> forAllTargets(HealthCheck check) {
        return TARGETS.stream().collect(Collectors.toMap(target -> target, _ -> check));
    }

    @ParameterizedTest
    @MethodSource("changedChecks")
    void any_change_to_a_health_check_changes_the_configuration_fingerprint(HealthCheck changedCheck) {
        FactExchange exchange = exchange(SHARED_CHECKS);
        exchange.setChecks(CHECKS, at(1));
        long fingerprint = ((FactFrame.Digest) sent.getLast()).checksHash();
        exchange.setChecks(forAllTargets(changedCheck), at(2));
        assertThat(((FactFrame.Digest) sent.getLast()).checksHash()).isNotEqualTo(fingerprint);

        exchange.setChecks(forAllTargets(HealthCheck.DEFAULT), at(3));
        assertThat(((FactFrame.Digest) sent.getLast()).checksHash()).isEqualTo(fingerprint);
    }

    static Stream<HealthCheck> changedChecks() {
        Optional<String> host = Optional.of("app.example");
        return Stream.of(
                check(Type.HTTP, "/health", 2, List.of(200, 201, 202, 204), Optional.empty(), Optional.empty(), false),
                check(Type.TCP, "/alive", 2, List.of(200, 201, 202, 204), Optional.empty(), Optional.empty(), false),
                check(Type.TCP, "/health", 3, List.of(200, 201, 202, 204), Optional.empty(), Optional.empty(), false),
                check(Type.TCP, "/health", 2, List.of(200), Optional.empty(), Optional.empty(), false),
                check(Type.TCP, "/health", 2, List.of(200, 201, 202, 204), host, Optional.empty(), false),
                check(Type.TCP, "/health", 2, List.of(200, 201, 202, 204), Optional.empty(), Optional.of(81), false),
                check(Type.TCP, "/health", 2, List.of(200, 201, 202, 204), Optional.empty(), Optional.empty(), true));
    }

    private static HealthCheck check(
            Type type,
            String path,
            int healthyThreshold,
            List<Integer> codes,
            Optional<String> host,
            Optional<Integer> port,
            boolean verifyTls) {
        HealthCheck defaults = HealthCheck.DEFAULT;
        return new HealthCheck(
                type,
                path,
                defaults.interval(),
                defaults.timeout(),
                healthyThreshold,
                defaults.unhealthyThreshold(),
                codes,
                host,
                port,
                verifyTls);
    }

    @Test
    void a_node_checks_every_target_itself_after_health_check_sharing_is_turned_off() {
        FactExchange exchange = exchange(SHARED_CHECKS);
        exchange.peerUp(OTHER_PEER, at(0));
        exchange.setChecks(CHECKS, at(1));
        long fingerprint = ((FactFrame.Digest) sent.getLast()).checksHash();
        List.of(PEER, OTHER_PEER).forEach(peer -> exchange.onFrame(peer, digest(fingerprint), at(2)));
        exchange.setSharing(Sync.DEFAULT, () -> Conditions.NONE, at(3));

        assertThat(updates.remoteCheckers).isEmpty();
        assertThat(((FactFrame.Digest) sent.getLast()).checksHash()).isZero();
    }

    @Test
    void the_hash_of_the_health_check_configuration_is_resent_until_the_peer_acknowledges_it() {
        FactExchange exchange = exchange(SHARED_CHECKS);
        exchange.setChecks(CHECKS, at(1));
        long fingerprint = ((FactFrame.Digest) sent.getLast()).checksHash();
        exchange.onFrame(PEER, FactWriter.done(0), at(2));
        sent.clear();
        exchange.tick(at(1_001));
        assertThat(sent)
                .singleElement()
                .isInstanceOfSatisfying(
                        FactFrame.Digest.class,
                        digest -> assertThat(digest.checksHash()).isEqualTo(fingerprint));

        exchange.onFrame(PEER, FactWriter.done(fingerprint), at(1_002));
        sent.clear();
        exchange.tick(at(2_002));
        assertThat(sent).isEmpty();
    }

    @Test
    void a_node_tells_its_peers_only_once_that_a_target_is_healthy() {
        FactExchange exchange = exchange(SHARED_CHECKS);
        exchange.setChecks(CHECKS, at(0));
        exchange.onDecisions(List.of(new Decision.Checked(TARGET, true, "")), at(1));
        assertThat(gossiped).isEmpty();

        exchange.onFrame(PEER, FactWriter.done(0), at(2));
        exchange.tick(at(3));
        exchange.onDecisions(List.of(new Decision.Checked(TARGET, true, "")), at(4));
        assertThat(gossiped).hasSize(1);
        assertThat(exchange.fact(HEALTH_KEY))
                .hasValueSatisfying(
                        fact -> assertThat(((SharedFact.Health) fact).healthy()).isTrue());
    }

    @Test
    void an_unverified_healthy_report_from_a_peer_does_not_override_a_failed_local_check() {
        FactExchange exchange = exchange(SHARED_CHECKS);
        exchange.onDecisions(List.of(new Decision.Checked(TARGET, false, "timeout")), at(1));
        exchange.onFrame(
                PEER, facts(new SharedFact.Health(true, "", false, new HybridTime(WALL_CLOCK_MS + 2, 0, PEER))), at(3));

        assertThat(exchange.fact(HEALTH_KEY))
                .hasValueSatisfying(
                        fact -> assertThat(((SharedFact.Health) fact).healthy()).isFalse());
    }

    private static byte[] digest(long fingerprint) {
        return FactWriter.digest(new FactFrame.Digest(NO_FACTS, Set.of(Kind.values()), fingerprint, List.of()));
    }
}
