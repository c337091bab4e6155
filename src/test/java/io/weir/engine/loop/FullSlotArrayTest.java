package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.DrainStatus;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.engine.image.Image;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.testing.MemoryDataplane;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests changes that affect more groups than there is room for new Maglev tables. */
class FullSlotArrayTest {

    /** The slot array holds about 5,700 tables, so it has room for only a fifth of these groups' replacements. */
    private static final int GROUPS = 4_800;

    private static final Endpoint SHARED = Endpoint.of("10.0.0.1", 80);

    /** The strict data path would check every group after each of the thousands of writes. */
    private final EngineFixture fixture = new EngineFixture(new MemoryDataplane());

    @BeforeEach
    void fillSlotArray() {
        fixture.setLinks("eth0=2");
        resolveName("10.0.0.2");
        String routes = IntStream.range(0, GROUPS)
                .mapToObj(i -> "; sni h" + i + ".example -> " + SHARED + " shared.example:80 " + ownTarget(i))
                .collect(Collectors.joining());
        assertThat(fixture.apply("web: eth0 443 tcp -> 10.0.0.9:80" + routes)).isCompleted();
    }

    @Test
    void a_failed_target_is_removed_from_all_groups_in_several_steps() {
        reportHealth(HealthTrack.Status.UNHEALTHY);
        assertThat(fixture.engine.snapshot().lastError().orElseThrow())
                .contains("including a group of proxy 'web', keep their old weights");

        advanceUntilUnused(SHARED);
    }

    @Test
    void a_new_address_replaces_the_old_one_in_several_steps_and_the_old_one_is_freed() {
        reportHealth(HealthTrack.Status.UNHEALTHY);
        resolveName("10.0.0.3");

        advanceUntilUnused(Endpoint.of("10.0.0.2", 80));

        assertThat(countGroupsUsing(SHARED)).isZero();
        assertThat(countGroupsUsing(Endpoint.of("10.0.0.3", 80))).isEqualTo(GROUPS);
        fixture.apply("web: eth0 443 tcp -> 10.0.0.9:80");
        fixture.advance(600_000);
        assertThat(fixture.dataplane.targets.values()).containsExactly(Endpoint.of("10.0.0.9", 80));
    }

    @Test
    void a_drain_does_not_complete_while_its_target_is_in_an_outdated_table() {
        ProxyTarget drained = new ProxyTarget("web", ownTarget(GROUPS - 1));
        fixture.flows.put(indexOf(drained.endpoint()), 5L);
        fixture.submit(new Event.StartDrain(Optional.empty(), drained.endpoint(), Optional.empty()));
        resolveName("10.0.0.3");
        fixture.flows.clear();

        fixture.advance(2_000);
        assertThat(drainState(drained)).isEqualTo(DrainStatus.State.DRAINING);

        IntStream.range(0, 5).forEach(_ -> fixture.advance(2_000));
        assertThat(drainState(drained)).isEqualTo(DrainStatus.State.COMPLETED);
    }

    @Test
    void a_drain_from_a_peer_completes_only_after_its_target_has_left_the_last_table() {
        ProxyTarget drained = new ProxyTarget("web", SHARED);
        HybridTime start = new HybridTime(1, 0, new NodeId("lb-2"));
        SharedFact.Drain drain = new SharedFact.Drain(start, Duration.ofMinutes(5), Optional.empty());
        fixture.report(new ClusterUpdate(
                new NodeId("lb-1"),
                Map.of(),
                Map.of(),
                Map.of(drained, drain),
                Map.of(),
                Map.of(),
                Optional.empty(),
                Set.of(),
                NodeId::name));
        assertThat(countGroupsUsing(SHARED)).isStrictlyBetween(0L, (long) GROUPS);

        while (countGroupsUsing(SHARED) > 0) {
            assertThat(drainState(drained)).isEqualTo(DrainStatus.State.DRAINING);
            fixture.advance(2_000);
        }
        fixture.advance(2_000);

        assertThat(drainState(drained)).isEqualTo(DrainStatus.State.COMPLETED);
    }

    @Test
    void a_drain_that_does_not_fit_is_refused_and_changes_no_group() {
        CompletableFuture<Snapshot> drain =
                fixture.submit(new Event.StartDrain(Optional.empty(), SHARED, Optional.empty()));

        assertThat(drain.exceptionNow()).hasMessageContaining("no room for the table");
        assertThat(countGroupsUsing(SHARED)).isEqualTo(GROUPS);
    }

    @Test
    void a_change_that_does_not_fit_is_retried_every_two_seconds_even_after_a_slow_start_has_ended() {
        fixture.apply("web: eth0 443 tcp -> " + SHARED + " shared.example:80");
        // These addresses exceed the limit on targets.
        resolveName(IntStream.range(0, 17_000)
                .mapToObj(i -> "10.2." + i / 250 + "." + (1 + i % 250))
                .toArray(String[]::new));
        reportHealth(HealthTrack.Status.UNHEALTHY);
        reportHealth(HealthTrack.Status.HEALTHY);
        fixture.advance(60_000);
        long generation = fixture.engine.snapshot().generation();

        fixture.advance(1_999);
        assertThat(fixture.engine.snapshot().generation()).isEqualTo(generation);
        fixture.advance(1);
        assertThat(fixture.engine.snapshot().generation()).isEqualTo(generation + 1);
        assertThat(fixture.engine.snapshot().lastError().orElseThrow()).contains("no room for");
    }

    private void advanceUntilUnused(Endpoint target) {
        for (long remaining = countGroupsUsing(target); remaining > 0; ) {
            fixture.advance(2_000);
            long before = remaining;
            remaining = countGroupsUsing(target);
            assertThat(remaining).isLessThan(before);
        }
        assertThat(fixture.engine.snapshot().lastError()).isEmpty();
    }

    private int indexOf(Endpoint target) {
        return fixture.dataplane.targets.entrySet().stream()
                .filter(entry -> entry.getValue().equals(target))
                .findAny()
                .orElseThrow()
                .getKey();
    }

    private DrainStatus.State drainState(ProxyTarget target) {
        return fixture.engine
                .snapshot()
                .conditions()
                .drain(target)
                .orElseThrow()
                .state();
    }

    /** Also checks that each route still reaches its own target, which shows that no table was overwritten. */
    private long countGroupsUsing(Endpoint target) {
        long count = 0;
        for (int i = 0; i < GROUPS; i++) {
            Image.Route route = fixture.dataplane.routes.get(new Image.SniKey(1, "h" + i + ".example"));
            Set<Endpoint> targets = fixture.dataplane.reachableTargets(route.group());
            assertThat(targets).contains(ownTarget(i));
            count += targets.contains(target) ? 1 : 0;
        }
        return count;
    }

    private void reportHealth(HealthTrack.Status status) {
        Result result = new Result(status, "");
        fixture.report(new Event.HealthChanged(Map.of(new ProxyTarget("web", SHARED), Optional.of(result))));
    }

    private void resolveName(String... addresses) {
        fixture.report(new Event.NamesResolved(
                Map.of(
                        "shared.example",
                        Stream.of(addresses).map(IpAddress::parse).toList()),
                Map.of()));
    }

    private static Endpoint ownTarget(int group) {
        return Endpoint.of("10.1." + group / 250 + "." + (1 + group % 250), 80);
    }
}
