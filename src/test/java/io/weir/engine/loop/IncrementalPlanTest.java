// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.image.Image;
import io.weir.engine.plan.ImagePlan;
import io.weir.engine.plan.ImagePlanner;
import io.weir.engine.plan.Installed;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests the engine's plan, which is the desired content of the BPF maps. Updating a plan incrementally must give the
 * same result as computing it from scratch.
 */
class IncrementalPlanTest {

    private static final List<String> PROXIES = List.of(
            "web: eth0 80 -> 10.0.0.1:80 10.0.0.2:80; 10.1.0.0/16 -> 10.0.0.2:80 10.0.0.3:80;"
                    + " 10.1.2.0/24 -> app.example:80; 10.2.0.0/16 -> [fe80::1%eth1]:80 10.0.0.4:80",
            "api: eth1 81 tcp -> 10.0.0.3:80; 10.1.0.0/16 -> 10.0.0.1:80 10.0.0.4:80;"
                    + " sni a.example -> 10.0.0.1:80 app.example:80");
    private static final List<String> SOURCES = List.of("10.1.0.0/16", "10.1.2.0/24", "10.2.0.0/16", "pc.example");
    private static final List<String> LINKS = List.of("eth0=2 eth1=3", "eth0=2 eth1=4", "eth0=2", "eth1=3");

    @Test
    void incremental_map_updates_match_a_full_recomputation() {
        Seed.runCases(20, random -> {
            EngineFixture fixture = new EngineFixture();
            fixture.dataplane.allowsEmptyGroups = true; // allow empty groups, because the test may drain all targets
            fixture.setLinks(LINKS.getFirst());
            fixture.report(new Event.PathsChanged(Map.of()));
            resolve(fixture, random);
            assertThat(fixture.apply(PROXIES.toArray(String[]::new))).isCompleted();
            for (int i = 0; i < 50; i++) {
                applyRandomChange(fixture, random);
                assertMatchesNewPlan(fixture);
            }
        });
    }

    /** Resizing the Maglev table would rehash all clients, and nodes could end up with different table sizes. */
    @Test
    void a_group_keeps_its_table_size_when_a_failure_leaves_it_with_the_same_targets_as_another_group() {
        EngineFixture fixture = new EngineFixture();
        fixture.setLinks("eth0=2");
        fixture.apply(
                "api: eth0 81 -> 10.0.0.1:80*50 10.0.0.2:80*50",
                "web: eth0 80 -> 10.0.0.1:80*49 10.0.0.2:80*49 10.0.0.3:80*2");
        assertThat(tableSizes(fixture)).containsExactly(4099, 8209);

        fixture.submit(new Event.ForceHealth("web", Endpoint.of("10.0.0.3", 80), Optional.of(false)));

        assertThat(tableSizes(fixture)).containsExactly(4099, 8209);
        assertMatchesNewPlan(fixture);
    }

    private static List<Integer> tableSizes(EngineFixture fixture) {
        Image image = fixture.dataplane.read();
        return image.services().values().stream()
                .map(service -> image.groups()
                        .get(new Image.GroupKey(service.group(), IpAddress.Family.V4))
                        .size())
                .distinct()
                .sorted()
                .toList();
    }

    /**
     * Makes one random change. The change may be invalid, such as removing a missing route, and the engine then refuses
     * it.
     */
    private static void applyRandomChange(EngineFixture fixture, Random random) {
        String proxy = pick(List.of("web", "api"), random);
        Source source = ProxyText.source(pick(SOURCES, random));
        Optional<Source> route = random.nextBoolean() ? Optional.of(source) : Optional.empty();
        Endpoint target = Endpoint.of(randomAddress(random).toString(), 80);
        switch (random.nextInt(10)) {
            case 0 -> fixture.setLinks(pick(LINKS, random));
            case 1 -> resolve(fixture, random);
            case 2 -> fixture.submit(new Event.AddRoute(proxy, new SourceRoute(source, randomGroup(random), false)));
            case 3 -> fixture.submit(new Event.RemoveRoute(proxy, source));
            case 4 -> fixture.submit(new Event.ReplaceTargets(proxy, route, randomGroup(random)));
            case 5 ->
                fixture.submit(
                        new Event.SetWeight(proxy, route, Optional.empty(), target.toString(), random.nextInt(4)));
            case 6 -> fixture.submit(new Event.ForceHealth(proxy, target, Optional.of(random.nextBoolean())));
            case 7 -> fixture.submit(new Event.StartDrain(Optional.of(proxy), target, Optional.empty()));
            case 8 -> fixture.submit(new Event.Undrain(Optional.of(proxy), target));
            default -> fixture.advance(random.nextInt(30_000));
        }
    }

    private static void resolve(EngineFixture fixture, Random random) {
        fixture.report(new Event.NamesResolved(
                Map.of("app.example", List.of(randomAddress(random)), "pc.example", List.of(randomAddress(random))),
                Map.of()));
    }

    private static IpAddress randomAddress(Random random) {
        return IpAddress.parse("10.0.0." + random.nextInt(1, 5));
    }

    private static Group randomGroup(Random random) {
        String other = pick(List.of("10.0.0.9:80", "app.example:80", "[fe80::1%eth1]:80"), random);
        return ProxyText.group(randomAddress(random) + ":80 " + other);
    }

    private static String pick(List<String> choices, Random random) {
        return choices.get(random.nextInt(choices.size()));
    }

    private static void assertMatchesNewPlan(EngineFixture fixture) {
        Image installed = fixture.dataplane.read();
        Image empty = Image.empty(installed.parameters());
        ImagePlan fresh = ImagePlanner.derive(
                fixture.engine.state(),
                ImagePlan.recovered(empty, 0, fixture.nowMs),
                new Installed(empty, Set.of(), Set.of(), Map::of, false),
                fixture.nowMs);

        assertThat(forwarding(installed)).isEqualTo(forwarding(fresh.image()));
        assertThat(weights(fixture.engine.snapshot().proxies().stream())).isEqualTo(weights(fresh.statuses()));
    }

    private static List<String> weights(Stream<ProxyStatus> proxies) {
        return proxies.flatMap(ProxyStatus::allTargets)
                .map(target -> target.endpoint() + " " + target.weight() + " " + target.reason())
                .toList();
    }

    /**
     * Maps each listener and route to its options and targets. Omits the numeric proxy and group ids, because they
     * depend on the order of earlier changes.
     */
    private static Map<Object, Object> forwarding(Image image) {
        Map<Object, Object> forwarding = new HashMap<>();
        image.services().forEach((listener, service) -> {
            forwarding.put(listener, List.of(service.options(), tableHashes(image, service.group())));
            image.routes().forEach((match, route) -> {
                if (match.proxy() == service.proxy()) {
                    forwarding.put(
                            List.of(listener, withoutProxy(match)),
                            List.of(route.persistent(), tableHashes(image, route.group())));
                }
            });
        });
        return forwarding;
    }

    private static Object withoutProxy(Image.Match match) {
        return switch (match) {
            case Image.RouteKey key -> key.source();
            case Image.SniKey key -> key.name();
        };
    }

    /** Hashes the contents of a target group's IPv4 and IPv6 lookup tables, and returns one hash per table. */
    private static List<String> tableHashes(Image image, int group) {
        List<String> tables = new ArrayList<>();
        for (IpAddress.Family family : IpAddress.Family.values()) {
            Image.Slice slice = image.groups().get(new Image.GroupKey(group, family));
            if (slice != null) {
                int[] slots = image.slots().get(slice).toArray();
                Arrays.setAll(slots, slot -> image.targets().get(slots[slot]).hashCode());
                tables.add(family + " " + Arrays.hashCode(slots));
            }
        }
        return tables;
    }
}
