// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.Event;
import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Slots;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests which targets are in the lookup tables for IPv4 clients and for IPv6 clients in full NAT mode. */
class CrossFamilyGroupsTest {

    private static final String V4 = "10.0.0.1";
    private static final String V6 = "2001:db8::1";

    private final EngineFixture fixture = new EngineFixture();

    @BeforeEach
    void setUp() {
        fixture.setLinks("eth0=2");
    }

    @Test
    void ipv6_clients_use_ipv4_targets_only_if_the_cross_family_option_is_set() {
        String web = "web: eth0 80 tcp -> 10.0.0.1:80*70 10.0.0.2:80*30";
        apply(web, Optional.empty());
        assertThat(slotAddresses(Family.V6)).isEmpty();

        apply(web, Optional.of(true));
        assertThat(slotAddresses(Family.V6)).contains(V4, "10.0.0.2").isEqualTo(slotAddresses(Family.V4));

        apply(web, Optional.of(false));
        assertThat(slotAddresses(Family.V6)).isEmpty();
        assertThat(slotAddresses(Family.V4)).contains(V4, "10.0.0.2");
    }

    @Test
    void an_ipv4_VIP_with_only_ipv6_targets_works_without_the_cross_family_option() {
        apply("web: eth0 10.9.0.1 80 tcp -> [2001:db8::1]:80", Optional.empty());

        assertThat(slotAddresses(Family.V4)).containsOnly(V6);
    }

    @Test
    void ipv6_clients_do_not_fall_back_to_ipv4_targets_while_their_ipv6_target_is_down() {
        apply("web: eth0 80 tcp reject -> 10.0.0.1:80 [2001:db8::1]:80", Optional.of(true));
        assertThat(slotAddresses(Family.V6)).containsOnly(V6);

        fixture.submit(new Event.ForceHealth("web", Endpoint.of(V6, 80), Optional.of(false)));
        assertThat(slotAddresses(Family.V6)).isEmpty();
        assertThat(slotAddresses(Family.V4)).containsOnly(V4);
    }

    @Test
    void a_failed_target_is_removed_from_both_the_ipv4_and_the_ipv6_lookup_table() {
        apply("web: eth0 80 tcp -> 10.0.0.1:80 10.0.0.2:80", Optional.of(true));
        fixture.submit(new Event.ForceHealth("web", Endpoint.of("10.0.0.2", 80), Optional.of(false)));

        assertThat(slotAddresses(Family.V6)).containsOnly(V4);
    }

    @Test
    void ipv4_ipv6_translation_is_decided_separately_for_each_target_group() {
        apply("web: eth0 80 tcp -> 10.0.0.1:80 [2001:db8::1]:80; 2001:db8:c::/48 -> 10.0.0.9:80", Optional.of(true));

        assertThat(slotAddresses(Family.V6)).containsOnly(V6);
        assertThat(slotAddresses(
                        fixture.dataplane.routes.values().iterator().next().group(), Family.V6))
                .containsOnly("10.0.0.9");
    }

    @Test
    void ipv6_clients_are_sent_to_an_ipv6_target_once_dns_returns_one() {
        resolve(V4);
        apply("web: eth0 80 tcp -> app.example:80", Optional.of(true));
        assertThat(slotAddresses(Family.V6)).containsOnly(V4);

        resolve(V4, V6);
        assertThat(slotAddresses(Family.V6)).containsOnly(V6);
    }

    @Test
    void weir_attaches_to_the_loopback_interface_if_a_local_target_needs_nat64() {
        fixture.setLinks("lo=1 eth0=2");
        fixture.report(new Event.PathsChanged(Map.of()));
        String web = "web: eth0 80 tcp -> 127.0.0.1:8080";

        apply(web, Optional.empty());
        assertThat(attachedInterfaces()).containsExactly("eth0");

        apply(web, Optional.of(true));
        assertThat(attachedInterfaces()).containsExactlyInAnyOrder("eth0", "lo");
    }

    private Stream<String> attachedInterfaces() {
        return fixture.engine.snapshot().hooks().stream()
                .filter(hook -> hook.attached().isPresent())
                .map(hook -> hook.interfaceName());
    }

    private void resolve(String... addresses) {
        fixture.report(new Event.NamesResolved(
                Map.of("app.example", Stream.of(addresses).map(IpAddress::parse).toList()), Map.of()));
    }

    private void apply(String text, Optional<Boolean> crossFamily) {
        Proxy proxy =
                ProxyText.proxy(text).with(ProxyOption.MODE, Mode.FULL_NAT).with(ProxyOption.CROSS_FAMILY, crossFamily);
        assertThat(fixture.submit(new Event.Apply(new Desired(List.of(proxy), Settings.DEFAULT))))
                .isCompleted();
    }

    private List<String> slotAddresses(Family clientFamily) {
        return slotAddresses(
                fixture.dataplane.services.values().iterator().next().group(), clientFamily);
    }

    /**
     * Returns the target address in each slot of a group's lookup table. The list is empty if the group has no table
     * for the clients' address family.
     */
    private List<String> slotAddresses(int group, Family clientFamily) {
        return Optional.ofNullable(fixture.dataplane.groups.get(new GroupKey(group, clientFamily)))
                .map(fixture.dataplane.slots::get)
                .map(Slots::toArray)
                .stream()
                .flatMapToInt(Arrays::stream)
                .mapToObj(fixture.dataplane.targets::get)
                .map(Endpoint::scopedAddress)
                .toList();
    }
}
