package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.Event;
import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Slots;
import io.weir.model.Desired;
import io.weir.model.Encapsulation;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.SourceRoute;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Checks that a client reaches the same backend host through different proxies, by comparing their Maglev tables. */
class SessionPersistenceTest {

    private static final String HTTP =
            "http: eth0 10.9.0.1 80 persistent -> 10.0.0.1:8080*50 10.0.0.2:8080*30 10.0.0.3:8080*20";
    private static final String HTTPS =
            "https: eth0 10.9.0.2 443 persistent -> 10.0.0.1:8443*50 10.0.0.2:9000*30 10.0.0.3:8443*20";

    private final EngineFixture fixture = new EngineFixture();

    @BeforeEach
    void setUp() {
        fixture.setLinks("eth0=2");
    }

    @Test
    void session_persistence_picks_the_same_host_in_two_proxies_with_different_target_ports() {
        fixture.apply(HTTP, HTTPS);
        assertThat(hosts(443)).hasSizeGreaterThan(1000).isEqualTo(hosts(80));
    }

    /** Both proxies use the same three hosts: "http" as its default targets, and "ssh" in a source route. */
    @Test
    void session_persistence_picks_the_same_host_with_or_without_a_source_route() {
        fixture.apply(
                HTTP,
                "ssh: eth0 22 -> 10.0.0.9:22; 10.0.0.0/8 persistent -> 10.0.0.1:22*50 10.0.0.2:22*30 10.0.0.3:22*20");
        assertThat(hostsOfRoute()).isEqualTo(hosts(80));
    }

    @Test
    void without_persistence_a_client_may_reach_different_servers_for_http_and_https() {
        fixture.apply(HTTP.replace(" persistent", ""), HTTPS.replace(" persistent", ""));
        assertThat(hosts(443)).hasSameSizeAs(hosts(80)).isNotEqualTo(hosts(80));
    }

    @Test
    void enabling_persistence_rebuilds_the_lookup_table_even_if_the_targets_are_unchanged() {
        Proxy https = ProxyText.proxy(HTTPS);
        Proxy nonPersistent = new Proxy(
                https.name(), https.listen(), https.defaultGroup(), List.of(), List.of(), false, Optional.empty());
        apply(nonPersistent);
        assertThat(hosts(443)).isNotEqualTo(hosts(80));
        apply(https);
        assertThat(hosts(443)).isEqualTo(hosts(80));
    }

    @Test
    void direct_server_return_from_an_ipv4_vip_to_ipv6_targets_needs_a_tunnel() {
        Proxy dsrProxy = ProxyText.proxy("https: eth0 10.9.0.2 443 persistent -> 10.0.0.1:443*50 [2001:db8::1]:443*50")
                .with(ProxyOption.MODE, Mode.DSR);
        apply(dsrProxy);
        assertThat(Set.copyOf(hosts(443))).hasSize(1);

        apply(dsrProxy.with(ProxyOption.ENCAPSULATION, Encapsulation.GUE));
        assertThat(Set.copyOf(hosts(443))).hasSize(2);

        apply(dsrProxy);
        assertThat(Set.copyOf(hosts(443))).hasSize(1);
    }

    @Test
    void a_route_with_persistence_ignores_the_least_connections_algorithm() {
        applySharedGroup();
        List<String> routeHosts = hostsOfRoute();
        fixture.apply("web: eth0 80 tcp persistent -> 10.0.0.1:80*50 10.0.0.2:80*50");

        assertThat(routeHosts).isEqualTo(hosts(80));
    }

    private void applySharedGroup() {
        Proxy web = ProxyText.proxy("web: eth0 80 tcp -> 10.0.0.1:80*50 10.0.0.2:80*50");
        SourceRoute route = new SourceRoute(ProxyText.source("192.168.0.0/16"), web.defaultGroup(), true);
        Settings settings = Settings.DEFAULT.withControl(EngineFixture.leastConnections(Settings.DEFAULT.control()));
        fixture.submit(new Event.Apply(new Desired(List.of(web.withSourceRoutes(List.of(route))), settings)));
    }

    private List<String> hostsOfRoute() {
        return hosts(fixture.dataplane.routes.values().iterator().next().group(), Family.V4);
    }

    private void apply(Proxy proxy) {
        fixture.submit(new Event.Apply(new Desired(List.of(ProxyText.proxy(HTTP), proxy), Settings.DEFAULT)));
    }

    private List<String> hosts(int port) {
        int group = fixture.dataplane.services.entrySet().stream()
                .filter(service -> service.getKey().port() == port)
                .findFirst()
                .orElseThrow()
                .getValue()
                .group();
        return hosts(group, Family.V4);
    }

    /** Returns the target address in each slot of a target group's lookup table. */
    private List<String> hosts(int group, Family family) {
        Slots slots = Objects.requireNonNull(
                fixture.dataplane.slots.get(fixture.dataplane.groups.get(new GroupKey(group, family))));
        return Arrays.stream(slots.toArray())
                .boxed()
                .map(fixture.dataplane.targets::get)
                .map(Endpoint::scopedAddress)
                .toList();
    }
}
