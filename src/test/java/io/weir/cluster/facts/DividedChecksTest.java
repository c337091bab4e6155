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

    private static final FactKey HEALTH = new FactKey(TARGET, Kind.HEALTH);
    private static final Set<ProxyTarget> TARGETS = IntStream.rangeClosed(1, 30)
            .mapToObj(i -> new ProxyTarget("web", Endpoint.of("10.0.0." + i, 80)))
            .collect(Collectors.toUnmodifiableSet());
    private static final Map<ProxyTarget, HealthCheck> CHECKS = checks(HealthCheck.DEFAULT);
    private static final Sync SHARING = new Sync(true, true, true, true, OptionalInt.of(2));

    @Test
    void health_checks_are_divided_only_among_peers_with_the_same_check_configuration() {
        FactExchange exchange = exchange(SHARING);
        exchange.up(OTHER, at(0));
        exchange.checks(CHECKS, at(1));
        long fingerprint = ((FactFrame.Digest) sent.getLast()).checks();
        exchange.received(PEER, digest(fingerprint), at(2));
        exchange.received(OTHER, digest(fingerprint + 1), at(3));
        assertThat(updates.elsewhere).isEmpty();

        exchange.received(OTHER, digest(fingerprint), at(4));
        assertThat(updates.elsewhere).isNotEmpty();
        assertThat(updates.elsewhere.values()).allMatch(Set.of(PEER, OTHER)::equals);
        assertThat(updates.elsewhere.size()).isLessThan(TARGETS.size());

        exchange.died(OTHER, at(5));
        assertThat(updates.elsewhere).isEmpty();
    }

    private static Map<ProxyTarget, HealthCheck> checks(HealthCheck check) {
        return TARGETS.stream().collect(Collectors.toMap(target -> target, _ -> check));
    }

    @ParameterizedTest
    @MethodSource("otherChecks")
    void any_change_to_a_health_check_changes_the_configuration_fingerprint(HealthCheck other) {
        FactExchange exchange = exchange(SHARING);
        exchange.checks(CHECKS, at(1));
        long fingerprint = ((FactFrame.Digest) sent.getLast()).checks();
        exchange.checks(checks(other), at(2));
        assertThat(((FactFrame.Digest) sent.getLast()).checks()).isNotEqualTo(fingerprint);

        exchange.checks(checks(HealthCheck.DEFAULT), at(3));
        assertThat(((FactFrame.Digest) sent.getLast()).checks()).isEqualTo(fingerprint);
    }

    static Stream<HealthCheck> otherChecks() {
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
            int healthy,
            List<Integer> codes,
            Optional<String> host,
            Optional<Integer> port,
            boolean verify) {
        HealthCheck like = HealthCheck.DEFAULT;
        return new HealthCheck(
                type,
                path,
                like.interval(),
                like.timeout(),
                healthy,
                like.unhealthyThreshold(),
                codes,
                host,
                port,
                verify);
    }

    @Test
    void a_node_checks_every_target_itself_after_health_check_sharing_is_turned_off() {
        FactExchange exchange = exchange(SHARING);
        exchange.up(OTHER, at(0));
        exchange.checks(CHECKS, at(1));
        long fingerprint = ((FactFrame.Digest) sent.getLast()).checks();
        List.of(PEER, OTHER).forEach(peer -> exchange.received(peer, digest(fingerprint), at(2)));
        exchange.share(Sync.DEFAULT, () -> Conditions.NONE, at(3));

        assertThat(updates.elsewhere).isEmpty();
        assertThat(((FactFrame.Digest) sent.getLast()).checks()).isZero();
    }

    @Test
    void the_hash_of_the_health_check_configuration_is_resent_until_the_peer_acknowledges_it() {
        FactExchange exchange = exchange(SHARING);
        exchange.checks(CHECKS, at(1));
        long fingerprint = ((FactFrame.Digest) sent.getLast()).checks();
        exchange.received(PEER, FactWriter.done(0), at(2));
        sent.clear();
        exchange.tick(at(1_001));
        assertThat(sent)
                .singleElement()
                .isInstanceOfSatisfying(
                        FactFrame.Digest.class,
                        digest -> assertThat(digest.checks()).isEqualTo(fingerprint));

        exchange.received(PEER, FactWriter.done(fingerprint), at(1_002));
        sent.clear();
        exchange.tick(at(2_002));
        assertThat(sent).isEmpty();
    }

    @Test
    void a_healthy_result_is_gossiped_only_once_when_checks_are_split_among_nodes() {
        FactExchange exchange = exchange(SHARING);
        exchange.checks(CHECKS, at(0));
        exchange.decided(List.of(new Decision.Checked(TARGET, true, "")), at(1));
        assertThat(gossiped).isEmpty();

        exchange.received(PEER, FactWriter.done(0), at(2));
        exchange.tick(at(3));
        exchange.decided(List.of(new Decision.Checked(TARGET, true, "")), at(4));
        assertThat(gossiped).hasSize(1);
        assertThat(exchange.fact(HEALTH))
                .hasValueSatisfying(
                        fact -> assertThat(((SharedFact.Health) fact).healthy()).isTrue());
    }

    @Test
    void the_first_healthy_result_from_a_peer_does_not_override_a_failed_local_check() {
        FactExchange exchange = exchange(SHARING);
        exchange.decided(List.of(new Decision.Checked(TARGET, false, "timeout")), at(1));
        exchange.received(
                PEER, facts(new SharedFact.Health(true, "", false, new HybridTime(WALL + 2, 0, PEER))), at(3));

        assertThat(exchange.fact(HEALTH))
                .hasValueSatisfying(
                        fact -> assertThat(((SharedFact.Health) fact).healthy()).isFalse());
    }

    private static byte[] digest(long checks) {
        return FactWriter.digest(new FactFrame.Digest(NO_FACTS, Set.of(Kind.values()), checks, List.of()));
    }
}
