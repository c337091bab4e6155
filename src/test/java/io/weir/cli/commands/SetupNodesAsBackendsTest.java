// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests {@code weir setup} with load balancer hosts that are also backends. The test host has 192.0.2.1 on eth0 and
 * 10.0.0.251 on eth1.
 */
class SetupNodesAsBackendsTest extends SetupFixture {

    @Test
    void both_nodes_of_a_full_nat_pair_can_also_be_backends() {
        assertThat(setup("--mode full-nat --vip 192.0.2.80 -t 192.0.2.1 -t 192.0.2.2 --peer 192.0.2.2 --shared"))
                .as(out.toString())
                .isZero();
        Desired desired = ConfigFile.parse(writtenFile("weir/weir.edn"), "weir.edn");
        Proxy proxy = desired.proxies().getFirst();
        assertThat(proxy.targets().map(target -> target.destination().text()))
                .containsExactly("192.0.2.1:80", "192.0.2.2:80");
        assertThat(proxy.listen().addresses()).containsExactly(IpAddress.parse("192.0.2.80"));
        assertThat(proxy.sourceAddresses(desired.settings())).containsExactly(IpAddress.parse("192.0.2.80"));
        assertThat(desired.settings().replyInterfaces()).isEmpty();

        services.joinReply = Optional.of("key\0" + writtenFile("weir/weir.edn"));
        services.hostAddresses.set(0, FakeCommandServices.hostAddress("eth0", "192.0.2.2", 24));
        assertThat(setup("--join 192.0.2.1 --token 00")).as(out.toString()).isZero();
        assertThat(writtenFile("keepalived/keepalived.conf")).contains("priority 253", "192.0.2.80/32 dev eth0");
    }

    @Test
    void setup_requires_a_source_address_if_the_backend_and_the_vip_are_on_different_interfaces() {
        String pairOptions = "--mode full-nat --vip 192.0.2.80 -t 10.0.0.251 --peer 10.0.0.252";
        assertThat(setup(pairOptions)).isEqualTo(ExitCode.USAGE);
        assertThat(out.toString()).contains("with --source-address");

        assertThat(setup(pairOptions + " --source-address 10.0.0.80")).isZero();
        assertThat(writtenFile("keepalived/keepalived.conf")).contains("10.0.0.80/32 dev eth1");
    }

    @ParameterizedTest
    @CsvSource({
        "--mode dsr -t 192.0.2.1,                        only with --mode full-nat",
        "--mode dsr -t 192.0.2.2,                        only with --mode full-nat",
        "--gateway 192.0.2.254 -t 192.0.2.2,             only with --mode full-nat",
        "--mode full-nat --bgp 192.0.2.254 -t 192.0.2.1, without --bgp",
        "--mode full-nat -t 127.0.0.1,                   cannot reach the backend 127.0.0.1"
    })
    void setup_refuses_local_backends_in_unsupported_modes(String options, String error) {
        assertThat(setup("--vip 192.0.2.80 --peer 192.0.2.2 " + options)).isEqualTo(ExitCode.USAGE);
        assertThat(out.toString()).contains(error);
        assertThat(services.writtenFiles).isEmpty();
    }
}
