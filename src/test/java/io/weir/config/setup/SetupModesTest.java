// SPDX-License-Identifier: Apache-2.0
package io.weir.config.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Desired;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the setups for full NAT, direct server return and BGP. */
class SetupModesTest extends SetupNetworkFixture {

    private static SetupRequest fullNatPair(String target, String... sources) {
        return fullNatPair(List.of("192.0.2.10"), target, sources);
    }

    private static SetupRequest fullNatPair(List<String> vips, String target, String... sources) {
        return new SetupRequest(
                "web",
                vips.stream().map(IpAddress::parse).toList(),
                List.of("443"),
                Protocol.TCP,
                List.of(Endpoint.parse(target)),
                Optional.empty(),
                Optional.of(IpAddress.parse("192.0.2.252")),
                List.of(),
                false,
                Mode.FULL_NAT,
                Stream.of(sources).map(IpAddress::parse).toList(),
                Optional.empty(),
                SetupRequest.Cloud.NONE);
    }

    /** With full NAT, {@code weir setup} needs no gateway address, so this test passes none. */
    @Test
    void a_failover_pair_in_full_nat_mode_uses_its_VIP_as_the_source_address() throws IOException {
        Setup setup = Setup.of(fullNatPair("192.0.2.21:8443"), new FakeNetwork());

        assertThat(read(setup).proxies().getFirst().option(ProxyOption.MODE)).isEqualTo(Mode.FULL_NAT);
        assertThat(read(setup).proxies().getFirst().option(ProxyOption.LOCAL_CLIENTS))
                .isTrue();
        assertThat(setup.configuration()).contains(":source-addresses [\"192.0.2.10\"]");
        assertThat(setup.keepalivedConfig().orElseThrow())
                .containsOnlyOnce("vrrp_instance ")
                .containsOnlyOnce("track_script")
                .doesNotContain("vrrp_sync_group");
        assertThat(setup.peerOptions().orElseThrow()).contains("--mode full-nat");
    }

    @Test
    void setup_demands_a_source_address_if_the_vip_and_backends_are_on_different_interfaces() {
        // The VIP is on eth0, and the backend is behind eth1.
        assertThatThrownBy(() -> Setup.of(fullNatPair("10.0.0.1:8443"), new FakeNetwork()))
                .hasMessageEndingWith("with --source-address");

        Setup setup = Setup.of(fullNatPair("10.0.0.1:8443", "10.0.0.81"), new FakeNetwork());
        assertThat(setup.configuration()).contains(":source-addresses [\"10.0.0.81\"]");
        assertThat(setup.keepalivedConfig().orElseThrow()).contains("10.0.0.81/32 dev eth1");
    }

    @ParameterizedTest
    @CsvSource({
        "2001:db8::10, 192.0.2.21:8443, 192.0.2.81, 192.0.2.81/32 dev eth0",
        "192.0.2.10, [2001:db8:1::1]:8443, 2001:db8:1::81, 2001:db8:1::81/128 dev eth1"
    })
    void setup_asks_for_a_source_address_if_the_vip_and_the_target_have_different_ip_versions(
            String vip, String target, String source, String floatingAddress) throws IOException {
        assertThatThrownBy(() -> Setup.of(fullNatPair(List.of(vip), target), new FakeNetwork()))
                .hasMessageEndingWith("with --source-address");
        assertThatThrownBy(() -> Setup.of(fullNatPair(List.of(vip), target, vip), new FakeNetwork()))
                .hasMessageEndingWith("with --source-address");

        Setup setup = Setup.of(fullNatPair(List.of(vip), target, source), new FakeNetwork());
        Desired desired = read(setup);
        assertThat(desired.proxies().getFirst().crossesFamilies()).isTrue();
        assertThat(desired.proxies().getFirst().sourceAddresses(desired.settings()))
                .containsExactly(IpAddress.parse(source));
        assertThat(setup.keepalivedConfig().orElseThrow()).contains(floatingAddress, vip + "/");
    }

    @Test
    void a_failover_pair_uses_its_ipv4_VIP_as_the_nat_source_even_for_ipv6_clients() throws IOException {
        // The backend has only an IPv4 address, so even IPv6 clients need an IPv4 source address.
        Desired desired = read(
                Setup.of(fullNatPair(List.of("2001:db8::10", "192.0.2.10"), "192.0.2.21:8443"), new FakeNetwork()));

        assertThat(desired.proxies()).extracting(Proxy::crossesFamilies).containsExactly(true, false);
        assertThat(desired.proxies())
                .extracting(proxy -> proxy.sourceAddresses(desired.settings()))
                .containsOnly(List.of(IpAddress.parse("192.0.2.10")));
    }

    @Test
    void direct_server_return_uses_a_tunnel_only_for_backends_behind_a_router() throws IOException {
        Function<String, Setup> dsrSetup = target -> Setup.of(
                new SetupRequest(
                        "web",
                        List.of(IpAddress.parse("192.0.2.10")),
                        List.of("443"),
                        Protocol.TCP,
                        List.of(Endpoint.parse(target)),
                        Optional.empty(),
                        Optional.of(IpAddress.parse("192.0.2.252")),
                        List.of(),
                        false,
                        Mode.DSR,
                        List.of(),
                        Optional.empty(),
                        SetupRequest.Cloud.NONE),
                new FakeNetwork() {
                    @Override
                    public Optional<String> interfaceTo(IpAddress address) {
                        return super.interfaceTo(address).or(() -> Optional.of("eth0"));
                    }
                });

        assertThat(read(dsrSetup.apply("192.0.2.21:443")).proxies().getFirst().directReturn())
                .contains(DirectReturn.BY_MAC);
        assertThat(read(dsrSetup.apply("10.9.0.1:443")).proxies().getFirst().directReturn())
                .contains(DirectReturn.tunnel(0));
        assertThat(dsrSetup.apply("192.0.2.21:443").peerOptions().orElseThrow()).contains("--mode dsr");
        assertThatThrownBy(() -> dsrSetup.apply("192.0.2.21:8443")).hasMessageEndingWith("use the same port");
    }

    private static Setup bgpSetup(Mode mode, String vip, String router) {
        return Setup.of(
                new SetupRequest(
                        "web",
                        List.of(IpAddress.parse(vip)),
                        List.of("443"),
                        Protocol.TCP,
                        List.of(Endpoint.parse(vip.contains(":") ? "[2001:db8:1::1]:443" : "10.0.0.1:443")),
                        Optional.of("eth0"),
                        Optional.of(IpAddress.parse("10.0.0.252")),
                        List.of(),
                        false,
                        mode,
                        List.of(),
                        Optional.of(new SetupRequest.Peering(
                                List.of(IpAddress.parse(router)),
                                4_200_000_000L,
                                Optional.of(65_000L),
                                List.of(IpAddress.parse("10.0.0.253")),
                                List.of())),
                        SetupRequest.Cloud.NONE),
                new FakeNetwork());
    }

    @Test
    void a_BGP_setup_creates_a_cluster_without_keepalived() throws IOException {
        Setup setup = bgpSetup(Mode.FULL_NAT, "203.0.113.80", "192.0.2.1");
        Desired desired = read(setup);

        assertThat(desired.settings().bgp().enabled()).isTrue();
        assertThat(desired.settings().control().vrrpNotifyFifo()).isEmpty();
        assertThat(desired.settings().control().cluster().seeds()).hasSize(3);
        assertThat(desired.proxies().getFirst().sourceAddresses(desired.settings()))
                .containsExactly(IpAddress.parse("10.0.0.251"));
        assertThat(setup.keepalivedConfig()).isEmpty();
        assertThat(setup.missingAddresses()).isEmpty();
        assertThat(setup.birdConfig().orElseThrow())
                .contains("router id 192.0.2.251;", "local as 4200000000;", "neighbor 192.0.2.1 as 65000;");
        assertThat(setup.peerOptions().orElseThrow())
                .endsWith("--peer 10.0.0.251 --peer 10.0.0.253 --bgp 192.0.2.1 --as 4200000000 --router-as 65000");
        assertThat(bgpSetup(Mode.DSR, "2001:db8:80::1", "2001:db8::1")
                        .birdConfig()
                        .orElseThrow())
                .contains("router id 0.0.2.81;")
                .doesNotContain("ipv4");
    }

    @Test
    void a_BGP_setup_is_refused_with_NAT_mode_or_an_unusable_router() {
        // Three errors: NAT mode, an IPv6 router for an IPv4 VIP, and a router that is not directly connected.
        assertThatThrownBy(() -> bgpSetup(Mode.NAT, "203.0.113.80", "192.0.2.1"))
                .hasMessageEndingWith("add --mode dsr or --mode full-nat");
        assertThatThrownBy(() -> bgpSetup(Mode.DSR, "203.0.113.80", "2001:db8::1"))
                .hasMessageEndingWith("name one by its IPv4 address with --bgp");
        assertThatThrownBy(() -> bgpSetup(Mode.DSR, "203.0.113.80", "10.9.9.9"))
                .hasMessageStartingWith("the router 10.9.9.9 is not directly connected");
    }
}
