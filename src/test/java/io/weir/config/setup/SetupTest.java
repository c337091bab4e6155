package io.weir.config.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Target;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class SetupTest extends SetupNetworkFixture {

    private static final List<String> TARGETS =
            List.of("10.0.0.1:8443", "10.0.0.2:8443", "[2001:db8:1::1]:8443", "[2001:db8:1::2]:8443");

    private static SetupRequest pairRequest(List<String> vips, List<String> gateways) {
        return new SetupRequest(
                "web",
                vips.stream().map(IpAddress::parse).toList(),
                List.of("443"),
                Protocol.TCP,
                TARGETS.stream().map(Endpoint::parse).toList(),
                Optional.empty(),
                Optional.of(IpAddress.parse("10.0.0.252")),
                gateways.stream().map(IpAddress::parse).toList(),
                false,
                Mode.NAT,
                List.of(),
                Optional.empty(),
                SetupRequest.Cloud.NONE);
    }

    private static SetupRequest singleNodeRequest(
            Protocol protocol, List<String> ports, String vip, String... targets) {
        return new SetupRequest(
                "web",
                List.of(IpAddress.parse(vip)),
                ports,
                protocol,
                List.of(targets).stream().map(Endpoint::parse).toList(),
                Optional.empty(),
                Optional.empty(),
                List.of(),
                false,
                Mode.NAT,
                List.of(),
                Optional.empty(),
                SetupRequest.Cloud.NONE);
    }

    @Test
    void setup_enables_hairpin_nat_if_backends_and_clients_are_on_the_same_link() {
        assertThat(Setup.of(
                                singleNodeRequest(Protocol.TCP, List.of("80"), "192.0.2.10", "192.0.2.21:80"),
                                new FakeNetwork())
                        .configuration())
                .contains(":hairpin true");
        assertThat(Setup.of(
                                singleNodeRequest(Protocol.TCP, List.of("80"), "192.0.2.10", "10.0.0.1:80"),
                                new FakeNetwork())
                        .configuration())
                .doesNotContain(":hairpin");
    }

    @Test
    void the_generated_files_for_a_two_node_setup_match_the_examples_in_the_manual() throws IOException {
        Setup setup = Setup.of(
                pairRequest(List.of("192.0.2.10", "2001:db8::10"), List.of("10.0.0.254", "2001:db8:1::fe")),
                new FakeNetwork());
        assertThat(setup.keepalivedConfig()
                        .orElseThrow()
                        .lines()
                        .filter(SetupTest::isDirective)
                        .toList())
                .isEqualTo(Files.readAllLines(Path.of("cluster-config/keepalived-lb-1.conf")).stream()
                        .filter(SetupTest::isDirective)
                        .map(line -> line.replace("virtual_router_id 51", "virtual_router_id 10")
                                .replace("virtual_router_id 52", "virtual_router_id 254"))
                        .toList());
        Desired example = ConfigFile.read(Path.of("cluster-config/ha-pair.edn")).desired();
        Desired generated = read(setup);
        assertThat(generated.proxies()).isEqualTo(example.proxies());
        assertThat(generated.settings().control().cluster().seeds())
                .isEqualTo(example.settings().control().cluster().seeds());
        assertThat(setup.peerOptions())
                .contains("--vip 192.0.2.10 --vip 2001:db8::10 --port 443 "
                        + "--target 10.0.0.1:8443 --target 10.0.0.2:8443"
                        + " --target '[2001:db8:1::1]:8443' --target '[2001:db8:1::2]:8443'"
                        + " --gateway 10.0.0.254 --gateway 2001:db8:1::fe --name web --peer 10.0.0.251");
    }

    @Test
    void the_shared_option_sets_up_a_cluster_wide_configuration() throws IOException {
        Setup setup = Setup.of(
                        request("192.0.2.80", "80", "10.0.0.1:80", "10.0.0.252", "10.0.0.254"), new FakeNetwork())
                .withRevisions();

        assertThat(read(setup).settings().revisions()).isTrue();
        assertThat(Setup.optionsIn(setup.configuration()).orElseThrow())
                .endsWith("--peer", "10.0.0.251", "--peer", "10.0.0.252", "--shared");
        assertThat(setup.keepalivedConfig().orElseThrow())
                .contains(
                        "notify_master \"/usr/bin/bash -c '/usr/libexec/keepalived/weir-vips 192.0.2.80 10.0.0.254'\"",
                        "        weir_vips\n");
    }

    /** Whether a line of keepalived.conf is neither blank nor a comment. */
    private static boolean isDirective(String line) {
        return !line.isBlank() && !line.strip().startsWith("#");
    }

    @ParameterizedTest
    @EnumSource(Protocol.class)
    void the_keys_in_the_generated_settings_section_are_indented_equally(Protocol protocol) {
        Setup setup =
                Setup.of(singleNodeRequest(protocol, List.of("80"), "192.0.2.80", "10.0.0.1:80"), new FakeNetwork());
        List<String> settings = setup.configuration()
                .lines()
                .dropWhile(line -> !line.equals(" :settings"))
                .skip(2)
                .toList();
        assertThat(settings).isNotEmpty().allMatch(line -> line.startsWith("  :"));
    }

    @Test
    void the_generated_configuration_gives_all_targets_the_same_weight() throws IOException {
        Proxy proxy = read(Setup.of(
                        singleNodeRequest(
                                Protocol.TCP, List.of("80"), "192.0.2.80", "10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"),
                        new FakeNetwork()))
                .proxies()
                .getFirst();
        assertThat(proxy.defaultGroup().targets()).extracting(Target::weight).containsExactly(100, 100, 100);
    }

    @Test
    void running_setup_again_keeps_the_vip() {
        // The VIP 192.0.2.251 is already present on the simulated host.
        Setup setup = Setup.of(
                singleNodeRequest(Protocol.TCP, List.of("80"), "192.0.2.251", "10.0.0.1:80"), new FakeNetwork());
        // Another program has added the VIP, so Weir must leave it alone.
        assertThat(setup.addressesToAdd(List.of())).isEmpty();
        // Weir's systemd service has added the VIP, so it must add it again at each boot.
        assertThat(setup.addressesToAdd(List.of("192.0.2.251/32 dev eth0", "192.0.2.99/32 dev eth0")))
                .containsExactly("192.0.2.251/32 dev eth0");
    }

    @Test
    void a_single_load_balancer_gets_its_VIP_without_keepalived() throws IOException {
        Setup setup = Setup.of(
                singleNodeRequest(Protocol.UDP, List.of("53", "5000-5010"), "198.51.100.7", "10.0.0.1:53"),
                new FakeNetwork() {
                    @Override
                    public Optional<String> interfaceTo(IpAddress address) {
                        return super.interfaceTo(address).or(() -> Optional.of("eth0")); // the default route
                    }
                });
        assertThat(setup.keepalivedConfig()).isEmpty();
        assertThat(setup.peerOptions()).isEmpty();
        assertThat(read(setup).proxies().getFirst().listen().portsText()).isEqualTo("53,5000-5010");
        assertThat(setup.missingAddresses()).containsExactly("198.51.100.7/32 dev eth0");
    }

    @ParameterizedTest
    @CsvSource({
        "10.0.0.252, 10.0.0.251, 192.0.2.10/32, 10.0.0.254/24",
        "2001:db8:1::252, 2001:db8:1::251, 2001:db8::10/128, 2001:db8:1::fe/64"
    })
    void with_unicast_both_vrrp_instances_send_adverts_to_the_peer(
            String peer, String localAddress, String vip, String gateway) {
        Setup setup = Setup.of(unicastRequest("192.0.2.10 2001:db8::10", peer), new FakeNetwork());
        String adverts = "interface eth1 virtual_router_id %d priority 254 advert_int 0.05 unicast_src_ip "
                + localAddress + " unicast_peer { " + peer + " } virtual_ipaddress { %s }";
        assertThat(setup.keepalivedConfig().orElseThrow().replaceAll("\\s+", " "))
                .contains(adverts.formatted(10, vip + " dev eth0"), adverts.formatted(254, gateway + " dev eth1"));
        assertThat(setup.peerOptions().orElseThrow()).endsWith("--peer " + localAddress + " --unicast");
    }

    @Test
    void unicast_vrrp_needs_a_peer_of_the_same_ip_version() {
        assertThatThrownBy(() -> Setup.of(unicastRequest("192.0.2.10", null), new FakeNetwork()))
                .hasMessageContaining("--unicast is for a pair");
        assertThatThrownBy(() -> Setup.of(unicastRequest("2001:db8::10", "10.0.0.252"), new FakeNetwork()))
                .hasMessageContaining("name the peer's IPv6 address");
    }

    private static SetupRequest unicastRequest(String vips, @Nullable String peer) {
        SetupRequest pair = pairRequest(words(vips).toList(), List.of("10.0.0.254", "2001:db8:1::fe"));
        return new SetupRequest(
                pair.name(),
                pair.vips(),
                pair.ports(),
                pair.protocol(),
                pair.targets(),
                pair.clientInterface(),
                words(peer).map(IpAddress::parse).findFirst(),
                pair.gateways(),
                true,
                Mode.NAT,
                List.of(),
                Optional.empty(),
                SetupRequest.Cloud.NONE);
    }

    @Test
    void setup_fails_if_the_gateway_or_the_backends_are_unusable() {
        // The cases: no gateway, a gateway outside this host's networks, and an IPv6 VIP with only IPv4 backends.
        assertThatThrownBy(() -> Setup.of(pairRequest(List.of("192.0.2.10"), List.of()), new FakeNetwork()))
                .isInstanceOf(SetupException.class)
                .hasMessageContaining("10.0.0.1")
                .hasMessageContaining("--gateway");
        assertThatThrownBy(() -> Setup.of(pairRequest(List.of("192.0.2.10"), List.of("172.16.0.1")), new FakeNetwork()))
                .hasMessageContaining("the gateway 172.16.0.1 is not in any network of this host");
        assertThatThrownBy(() -> Setup.of(
                        singleNodeRequest(Protocol.TCP, List.of("80"), "2001:db8::80", "10.0.0.1:80"),
                        new FakeNetwork()))
                .hasMessageContaining("2001:db8::80")
                .hasMessageContaining("IPv6");
    }

    private static SetupRequest request(String vips, String ports, String targets, String peer, String gateways) {
        return new SetupRequest(
                "web",
                words(vips).map(IpAddress::parse).toList(),
                words(ports).toList(),
                Protocol.TCP,
                words(targets)
                        .map(text -> text.matches("[0-9.]+|fe80.*") ? Endpoint.withoutPort(text) : Endpoint.parse(text))
                        .toList(),
                Optional.empty(),
                words(peer).map(IpAddress::parse).findFirst(),
                words(gateways).map(IpAddress::parse).toList(),
                false,
                Mode.NAT,
                List.of(),
                Optional.empty(),
                SetupRequest.Cloud.NONE);
    }

    private static Stream<String> words(@Nullable String text) {
        return text == null ? Stream.of() : Arrays.stream(text.split(" "));
    }

    @ParameterizedTest
    @CsvSource({
        "192.0.2.80 192.0.2.80,     80,         10.0.0.1:80 10.0.0.1:80",
        "192.0.2.80,                80 80,      10.0.0.1:80",
        "192.0.2.80,                80,         10.0.0.1",
        "192.0.2.80,                80 443,     10.0.0.1 10.0.0.2",
        "192.0.2.80,                1000-2000,  10.0.0.1",
        "2001:db8::80,              80,         fe80::1%eth1",
        "192.0.2.80 2001:db8::80,   80 443,     10.0.0.1 [2001:db8:1::1]:80",
        "192.0.2.80,                80,         10.0.0.1:1 10.0.0.1:2 10.0.0.1:3 10.0.0.1:4 10.0.0.1:5 10.0.0.1:6 10.0.0.1:7 10.0.0.1:8 10.0.0.1:9 10.0.0.1:10",
    })
    void the_generated_configuration_is_runnable(String vips, String ports, String targets) throws IOException {
        assertThat(read(Setup.of(request(vips, ports, targets, null, null), new FakeNetwork()))
                        .proxies())
                .isNotEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "192.0.2.80, 10.0.0.1:80 [2001:db8:1::1]:80, ,           ,           2001:db8:1::1 | --vip",
        "192.0.2.80, 192.0.2.80:80,                  ,           ,           192.0.2.80 | --target",
        "192.0.2.80, 10.0.0.1:80,                    192.0.2.80, 10.0.0.254, 192.0.2.80 | --peer",
        "192.0.2.80, 10.0.0.1:80,                    10.0.0.254, 10.0.0.254, 10.0.0.254 | --peer",
        "192.0.2.80, 10.0.0.1:80,                    10.0.0.1,   10.0.0.254, 10.0.0.1 | --peer",
        "192.0.2.80, 10.0.0.1:80,                    10.0.0.252, 192.0.2.80, 192.0.2.80 | --gateway",
        "192.0.2.80, 10.0.0.1:80,                    10.0.0.252, 10.0.0.1,   10.0.0.1 | --gateway",
        "2001:db8::80, fe80::1,                      ,           ,           fe80::1%eth1",
    })
    void conflicting_or_unusable_addresses_are_refused(
            String vips, String targets, String peer, String gateways, String expectedParts) {
        assertThatThrownBy(() -> Setup.of(request(vips, "80", targets, peer, gateways), new FakeNetwork()))
                .isInstanceOf(SetupException.class)
                .hasMessageContainingAll(expectedParts.split(" \\| "));
    }

    @Test
    void each_VIP_is_assigned_to_the_interface_in_its_subnet() throws IOException {
        Setup setup = Setup.of(
                request("192.0.2.80 10.0.0.80", "80", "10.0.0.1:80", "10.0.0.252", "10.0.0.254"), new FakeNetwork());
        assertThat(read(Setup.of(request("192.0.2.80 10.0.0.80", "80", "10.0.0.1:80", null, null), new FakeNetwork()))
                        .proxies())
                .extracting(proxy -> proxy.listen().interfaces())
                .containsExactly(List.of("eth0"), List.of("eth1"));
        assertThat(setup.keepalivedConfig().orElseThrow()).contains("192.0.2.80/32 dev eth0", "10.0.0.80/32 dev eth1");
    }

    @Test
    void keepalived_adds_a_link_local_gateway_address_to_the_backend_facing_interface() {
        Setup setup = Setup.of(
                request("2001:db8::80", "80", "[2001:db8:1::1]:80", "2001:db8:1::252", "fe80::1"), new FakeNetwork());
        assertThat(setup.keepalivedConfig().orElseThrow()).contains("interface eth1", "fe80::1/64 dev eth1");
    }

    @Test
    void the_host_name_is_sanitized_for_keepalived() {
        Setup setup =
                Setup.of(request("192.0.2.80", "80", "10.0.0.1:80", "10.0.0.252", "10.0.0.254"), new FakeNetwork() {
                    @Override
                    public String hostName() {
                        return "my lb#1 {";
                    }
                });
        assertThat(setup.keepalivedConfig().orElseThrow()).contains("router_id my-lb-1-\n");
    }
}
