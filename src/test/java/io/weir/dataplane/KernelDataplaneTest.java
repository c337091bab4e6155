package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.upgrade.AdoptedFlows;
import io.weir.dataplane.upgrade.OldFlow;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions;
import io.weir.engine.image.Write;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Reason;
import io.weir.testing.LabTest;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the contents of maps and pins, also across restarts. */
@LabTest
class KernelDataplaneTest extends KernelDataplaneFixture {

    @Test
    void the_configuration_is_read_back_from_the_maps_after_a_restart() throws Exception {
        Image written = inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                writeSampleConfig(dataplane);
                return dataplane.read();
            }
        });
        assertThat(written.targets()).containsOnly(Map.entry(1, V4_TARGET), Map.entry(2, V6_TARGET));
        assertThat(written.slots()).containsOnly(Map.entry(SLICE, Image.Slots.of(1, 1, 2)));
        assertThat(written.groups()).containsOnly(Map.entry(new Image.GroupKey(3, IpAddress.Family.V6), SLICE));
        assertThat(written.services()).hasSize(2);
        assertThat(written.routes())
                .containsOnly(
                        Map.entry(new Image.RouteKey(4, Cidr.parse("10.1.0.0/16")), new Image.Route(3, true)),
                        Map.entry(new Image.RouteKey(4, Cidr.parse("2001:db8:1::/48")), new Image.Route(3, false)));
        assertThat(written.ports()).containsOnly(Map.entry(80, 3), Map.entry(8080, 4), Map.entry(65535, 8));
        assertThat(written.parameters()).isEqualTo(PARAMETERS);
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                assertThat(dataplane.read()).isEqualTo(written);
                return null;
            }
        });
    }

    @Test
    void sni_routes_survive_a_restart_and_can_then_be_removed() throws Exception {
        Image.SniKey wildcard = new Image.SniKey(4, "*.example.com");
        Image.SniKey longest = new Image.SniKey(5, "abc.".repeat(63) + "d");
        Map<Image.SniKey, Image.Route> routes =
                Map.of(wildcard, new Image.Route(3, true), longest, new Image.Route(7, false));
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                routes.forEach((key, route) -> dataplane.apply(new Write.PutRoute(key, route)));
            }
            try (KernelDataplane dataplane = open(settings)) {
                assertThat(dataplane.read().routes()).isEqualTo(routes);
                dataplane.apply(new Write.RemoveRoute(longest));
                assertThat(dataplane.read().routes()).containsOnlyKeys(wildcard);
                return null;
            }
        });
    }

    @Test
    void the_configuration_in_the_kernel_is_empty_after_all_entries_are_removed() throws Exception {
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                Image empty = dataplane.read();
                writeSampleConfig(dataplane);
                Image full = dataplane.read();
                full.services().keySet().forEach(key -> dataplane.apply(new Write.RemoveService(key)));
                full.routes().keySet().forEach(key -> dataplane.apply(new Write.RemoveRoute(key)));
                full.ports().keySet().forEach(port -> dataplane.apply(new Write.PutPort(port, 0)));
                full.groups().keySet().forEach(key -> dataplane.apply(new Write.PutGroup(key, Image.Slice.EMPTY)));
                full.targets().forEach((index, target) -> dataplane.apply(new Write.RemoveTarget(index, target)));
                dataplane.apply(new Write.PutParameters(empty.parameters()));
                assertThat(dataplane.read()).isEqualTo(empty);
                return null;
            }
        });
    }

    @Test
    void stale_connection_counters_are_eventually_deleted() throws Exception {
        // Weir deletes stale counters after every 256 target removals, and when a target index is reused.
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                writeSampleConfig(dataplane);
                putConnectionCount(5, 1);
                for (int i = 0; i < 256; i++) {
                    dataplane.apply(new Write.RemoveTarget(7, Endpoint.of("10.0.2.9", 8080)));
                }
                dataplane.removeUnused();
                assertThat(dataplane.counters().connections())
                        .as("after 256 removals")
                        .isEmpty();

                putConnectionCount(4, 1);
                putConnectionCount(4, 2);
                putConnectionCount(5, 1);
                dataplane.apply(new Write.RemoveTarget(2, V6_TARGET));
                dataplane.apply(new Write.PutTarget(2, Endpoint.of("10.0.2.9", 8080)));
                assertThat(dataplane.counters().connections())
                        .as("after index 2 is reused")
                        .containsOnly(Map.entry(new DataPathCounts.Place(4, 1), new DataPathCounts.Connections(1, 0)));
                return null;
            }
        });
    }

    @Test
    void a_new_target_uses_a_subnet_that_was_added_since_the_last_configuration_change() throws Exception {
        namespaces.run("lb", "ip address add 10.0.2.1/24 dev front");
        Image.Service fullNat =
                new Image.Service(1, 1, serviceOptions(Set.of(ServiceOptions.Flag.FULL_NAT), Duration.ZERO));
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings);
                    BpfMap targets = BpfMap.open(pinPath.resolve(Abi.HASH).resolve(MapShape.TARGETS))) {
                dataplane.apply(
                        new Write.PutService(new Image.ServiceKey(Optional.empty(), 2, 80, 0, Protocol.TCP), fullNat));
                dataplane.apply(new Write.PutTarget(1, V4_TARGET));
                dataplane.removeUnused();
                namespaces.run("lb", "ip address add 10.0.3.1/25 dev front");

                dataplane.apply(new Write.PutTarget(2, Endpoint.of("10.0.3.2", 8080)));

                assertThat(TargetAbi.Target.NETWORK_BITS.get(targets.get(1))).isEqualTo(24);
                assertThat(TargetAbi.Target.NETWORK_BITS.get(targets.get(2))).isEqualTo(25);
                return null;
            }
        });
    }

    /** Writes a count of one connection for this proxy and target into the first CPU's counters. */
    private void putConnectionCount(int proxy, int target) {
        try (BpfMap connections = BpfMap.open(pinPath.resolve(Abi.HASH).resolve(MapShape.CONNECTIONS));
                Arena arena = Arena.ofConfined()) {
            MemorySegment key = TargetAbi.ConnectionKey.LAYOUT.allocate(arena);
            TargetAbi.ConnectionKey.PROXY.set(key, proxy);
            TargetAbi.ConnectionKey.TARGET.set(key, target);
            MemorySegment value = arena.allocate(connections.valueSize(), 8);
            TargetAbi.ConnectionCounts.OPENED.set(value, 1);
            connections.update(key, value);
        }
    }

    @Test
    void a_pin_path_is_refused_if_it_is_outside_bpffs_or_contains_files_of_another_program() throws Exception {
        assertThatThrownBy(() -> open(settings.withPinPath(Path.of("/tmp/weir-pins"))))
                .isInstanceOf(DataplaneException.class)
                .hasMessageContaining("is not in a BPF file system");
        Files.createDirectories(pinPath.resolve("somebody"));
        try {
            assertThatThrownBy(() -> open(settings))
                    .isInstanceOf(DataplaneException.class)
                    .hasMessageContaining("contains 'somebody', which is not weir's");
            Detach.everythingUnder(pinPath);
            assertThat(pinPath.resolve("somebody")).exists();
        } finally {
            Files.delete(pinPath.resolve("somebody"));
        }
    }

    @Test
    void an_ip_address_stays_in_the_map_of_target_hosts_while_any_target_uses_it() throws Exception {
        inNamespace(() -> {
            Endpoint sameHostTarget = Endpoint.of("10.0.2.2", 9090);
            try (KernelDataplane dataplane = open(settings)) {
                writeSampleConfig(dataplane);
                dataplane.apply(new Write.PutTarget(5, sameHostTarget));
                assertThat(targetHosts()).containsExactlyInAnyOrder(V4_TARGET.address(), V6_TARGET.address());
                dataplane.apply(new Write.PutTarget(6, Endpoint.of("10.0.2.3", 80)));
                dataplane.apply(new Write.PutTarget(6, V6_TARGET)); // reuses target index 6
                dataplane.apply(new Write.RemoveTarget(5, sameHostTarget));
                assertThat(targetHosts()).containsExactlyInAnyOrder(V4_TARGET.address(), V6_TARGET.address());
            }
            try (KernelDataplane dataplane = open(settings)) { // reopening simulates a restart
                Map<Integer, Endpoint> targets = dataplane.read().targets();
                targets.forEach((index, target) -> {
                    if (target.equals(V4_TARGET)) {
                        dataplane.apply(new Write.RemoveTarget(index, target));
                    }
                });
                assertThat(targetHosts()).containsExactly(V6_TARGET.address());
            }
            return null;
        });
    }

    private Set<IpAddress> targetHosts() {
        Path maps = pinPath.resolve(Abi.HASH);
        try (BpfMap hosts = BpfMap.open(maps.resolve(MapShape.TARGET_HOSTS))) {
            Set<IpAddress> addresses = new HashSet<>();
            hosts.forEach((key, _) ->
                    addresses.add(Addresses.read(key, NodeAbi.OwnAddress.ADDRESS, NodeAbi.OwnAddress.FAMILY)));
            return addresses;
        }
    }

    @Test
    void flows_survive_a_resize_of_the_table() throws Exception {
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                writeSampleConfig(dataplane);
            }
            addFlows(40000, 40001);
            Settings larger = settings.withMaxConnections(50_000);
            try (KernelDataplane dataplane = open(larger)) {
                assertThat(ConfirmedFlows.of(dataplane))
                        .extracting(Flow::client)
                        .map(Flow.Peer::toString)
                        .containsExactlyInAnyOrder("192.0.2.1:40000", "192.0.2.1:40001");
                assertThat(dataplane.read().targets()).hasSize(2);
                assertThat(dataplane.read().parameters().seed()).isEqualTo(77);
            }
            try (BpfMap flows = BpfMap.open(pinPath.resolve(Abi.HASH).resolve(MapShape.FLOWS))) {
                assertThat(flows.info().maxEntries()).isEqualTo(new Sizes(50_000).buckets());
            }
            return null;
        });
    }

    @Test
    void maps_with_another_abi_are_migrated_and_then_deleted() throws Exception {
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                writeSampleConfig(dataplane);
                dataplane.apply(
                        new Write.PutParameters(new Image.Parameters(Settings.Timeouts.DEFAULT, false, false, 5)));
            }
            addFlows(40002);
            try (BpfMap verdicts = BpfMap.open(pinPath.resolve(Abi.HASH).resolve(MapShape.VERDICTS));
                    Arena arena = Arena.ofConfined()) {
                MemorySegment counts = arena.allocate(verdicts.valueSize(), 8).fill((byte) 1);
                verdicts.update(arena.allocateFrom(ValueLayout.JAVA_INT, Reason.NO_TARGET.ordinal()), counts);
            }
            Path oldAbiDirectory = pinPath.resolve("0123456789ab");
            long before = generation();
            Files.move(pinPath.resolve(Abi.HASH), oldAbiDirectory);
            try (KernelDataplane dataplane = open(settings)) {
                assertThat(generation()).as("cached next hops are invalidated").isGreaterThan(before);
                assertThat(ConfirmedFlows.of(dataplane)).hasSize(1);
                assertThat(dataplane.read().targets()).hasSize(2);
                assertThat(dataplane.read().services()).hasSize(2);
                assertThat(dataplane.counters().expiry().flows()).isEqualTo(1);
                assertThat(dataplane.counters().active(1)).isEqualTo(1);
                assertThat(dataplane.counters().packetsByReason()).isEmpty();
                assertThat(oldAbiDirectory).doesNotExist();
            }
            return null;
        });
    }

    @Test
    void a_network_change_invalidates_the_cached_next_hops() throws Exception {
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                long before = generation();
                dataplane.networkChanged();
                assertThat(generation()).isEqualTo(before + 1);
                return null;
            }
        });
    }

    private long generation() {
        try (BpfMap settingsMap = BpfMap.open(pinPath.resolve(Abi.HASH).resolve(MapShape.SETTINGS));
                Arena arena = Arena.ofConfined()) {
            return NodeAbi.Settings.GENERATION.get(settingsMap.firstValue(arena));
        }
    }

    private void addFlows(int... ports) {
        List<OldFlow> flows = IntStream.of(ports)
                .mapToObj(port -> AdoptedFlows.flow("192.0.2.1", port, V4_TARGET, 1, 0))
                .toList();
        AdoptedFlows.put(pinPath.resolve(Abi.HASH), flows);
    }
}
