// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.Finding;
import io.weir.cli.setup.SetupHost;
import io.weir.config.ConfigFile;
import io.weir.doctor.BackendChecks;
import io.weir.model.Desired;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.Clang;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Direct server return in an {@link Office}: by MAC to the server on the switch, and through a tunnel to the one behind the router. */
@LabTest
@ParameterizedClass(name = "{0}")
@EnumSource(names = {"TC", "NATIVE", "GENERIC"})
class DirectReturnTest {

    private static final int BY_MAC = Site.SERVER_PORT;
    private static final int BY_TUNNEL = 8081;
    private static final int BULK_BY_MAC = 7001;
    private static final int BULK_BY_TUNNEL = 7002;
    private static final String DSR = ":mode :dsr ";
    private static final String TUNNEL = DSR + ":encapsulation :ipip ";

    /** The end of a tunnel, for kernels without the modules for one. */
    private static final String UNWRAP = """
            #include <linux/bpf.h>
            #include <bpf/bpf_helpers.h>
            SEC("tc") int unwrap(struct __sk_buff *packet)
            {
                unsigned char head[24];

                if (bpf_skb_load_bytes(packet, 0, head, sizeof(head)))
                    return 0;
                if (head[12] == 0x08 && head[13] == 0 && head[23] == 4)
                    bpf_skb_adjust_room(packet, -20, BPF_ADJ_ROOM_MAC, BPF_F_ADJ_ROOM_FIXED_GSO);
                if (head[12] == 0x86 && head[20] == 41)
                    bpf_skb_adjust_room(packet, -40, BPF_ADJ_ROOM_MAC, BPF_F_ADJ_ROOM_FIXED_GSO);
                return 0;
            }
            """;

    private static Office office;

    @Parameter
    XdpMode mode;

    @BeforeParameterizedClassInvocation
    static void build(XdpMode mode) throws IOException {
        office = new Office(mode);
        office.weir.write(office.configuration(proxies(), ""));
        for (String proxy : List.of("p8080-4", "p8080-6")) {
            String script = String.join(
                    "\n",
                    office.weir
                            .start(
                                    List.of(),
                                    "backend",
                                    proxy,
                                    "-c",
                                    office.lab.file("weir.edn").toString())
                            .finish());
            List.of(office.near, office.far)
                    .forEach(server -> server.run(script.substring(0, script.indexOf("# The same at each boot"))));
        }
        office.far.run("tc qdisc add dev eth0 clsact; tc filter add dev eth0 ingress bpf da obj "
                + Files.write(office.lab.file("unwrap.o"), Clang.object(UNWRAP)) + " sec tc");
        for (String vip : Office.VIP.both()) { // a datagram is answered from the address that its socket has
            Backend.start(office.near, "near", new InetSocketAddress(vip, BY_MAC));
            Backend.start(office.far, "far", new InetSocketAddress(vip, BY_TUNNEL));
        }
        Tenant.start(office.near, "near", BULK_BY_MAC);
        Tenant.start(office.far, "far", BULK_BY_TUNNEL);
        Tenant.start(office.neighbour, "unprepared", 7003);
        office.run(
                proxies(),
                ":health-check-enabled true :health-check-defaults {:type :tcp :interval-ms 1000 :timeout-ms 1000} :admin-api {:enabled true} ");
    }

    private static String proxies() {
        return Office.proxies(BY_MAC, Office.NEAR, BY_MAC, DSR)
                + Office.proxies(BY_TUNNEL, Office.FAR, BY_TUNNEL, TUNNEL)
                + Office.proxies(BULK_BY_MAC, Office.NEAR, BULK_BY_MAC, DSR)
                + Office.proxies(BULK_BY_TUNNEL, Office.FAR, BULK_BY_TUNNEL, TUNNEL)
                + Office.proxies(7003, Office.NEIGHBOUR, 7003, DSR)
                + Office.proxies(7004, Office.NEIGHBOUR, 7004, DSR);
    }

    @AfterParameterizedClassInvocation
    static void close() {
        office.close();
    }

    @Test
    void servers_see_the_client_by_tcp_and_udp() throws IOException {
        for (String vip : Office.VIP.both()) {
            for (int port : List.of(BY_MAC, BY_TUNNEL)) {
                for (Conversation open : List.of(
                        Conversation.tcp(office.client, vip, port), Conversation.udp(office.client, vip, port))) {
                    try (open) {
                        assertThat(open.ask()).isEqualTo(port == BY_MAC ? "near" : "far");
                    }
                }
            }
        }
    }

    @Test
    void bulk_data_arrives_whole_also_where_the_tunnel_passes_a_link_of_1400_bytes() throws Exception {
        office.router.run("ip link set far mtu 1400");
        for (String vip : Office.VIP.both()) {
            for (int port : List.of(BULK_BY_MAC, BULK_BY_TUNNEL)) {
                office.far.run(
                        "ip route change default via 10.80.1.1 mtu 1400 advmss 1460; ip -6 route change default via fd80:1::1 mtu 1400 advmss 1440");
                try (Visit visit = Visit.open(office.client, vip, port)) {
                    visit.greet(new byte[0]);
                    visit.exchange(4);
                }
            }
            assertThat(office.client.run("ip route get " + vip))
                    .contains(vip.contains(":") ? " mtu 1360" : " mtu 1380");
        }
    }

    @Test
    void checks_take_the_way_of_the_clients_and_name_a_server_that_lacks_the_VIP() {
        Await.until(
                "the checks have results",
                () -> health().values().stream().noneMatch(health -> health.startsWith("unknown")));
        Map<String, String> health = health();
        for (String family : List.of("-4", "-6")) {
            assertThat(health.get("p" + BY_MAC + family)).startsWith("healthy");
            assertThat(health.get("p" + BY_TUNNEL + family)).startsWith("healthy");
            assertThat(health.get("p7003" + family)).contains("it answers at its own address, but not at the VIP");
            assertThat(health.get("p7004" + family)).doesNotContain("at its own address");
        }
    }

    @Test
    void the_doctor_finds_a_server_that_answers_ARP_for_the_VIP() {
        assertThat(doctor()).noneMatch(line -> line.contains("answers ARP"));
        office.near.run("sysctl -qw net.ipv4.conf.all.arp_ignore=0");
        try {
            assertThat(doctor())
                    .anyMatch(line -> line.contains("the backend 192.0.2.21")
                            && line.contains("answers ARP for the VIP 192.0.2.80"));
        } finally {
            office.near.run("sysctl -qw net.ipv4.conf.all.arp_ignore=1");
        }
    }

    private static List<String> doctor() {
        Desired desired = ConfigFile.parse(office.configuration(proxies(), ""), "weir.edn");
        return office.balancer.in(() -> new BackendChecks(desired, new SetupHost()).arpForVips()).stream()
                .map(Finding::text)
                .toList();
    }

    /** The health of each proxy's target, followed by all that is known of it. */
    private static Map<String, String> health() {
        Map<String, String> health = new HashMap<>();
        office.api("health")
                .forEach(proxy -> health.put(
                        proxy.path("proxy-name").asText(),
                        (proxy.at("/targets/0/status").asText() + " " + proxy.at("/targets/0"))));
        return health;
    }
}
