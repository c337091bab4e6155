// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.FakeCommandServices;
import io.weir.config.ConfigFile;
import io.weir.model.BgpStatus;
import io.weir.model.Cidr;
import io.weir.node.host.Finding;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** In these tests, eth1 is on the backend's subnet, 10.0.0.0/24, and eth0 is on 192.0.2.0/24. */
class ReplyRouteChecksTest {

    private final ReplyRouteChecks checks =
            new ReplyRouteChecks(ConfigFile.parse("""
                    {:proxies [{:name "web" :mode :full-nat :listen {:address "192.0.2.80" :port 80} :default-target "10.0.0.1:80"}]
                     :settings {:bgp {:enabled true} :source-addresses ["10.9.0.1"] :source-networks ["10.9.0.0/28"]}}
                    """, "weir.edn"), new FakeCommandServices().network());

    @ParameterizedTest
    @CsvSource({
        "10.0.0.254, 10.9.0.0/28, GOOD",
        "fe80::1%eth1, 10.9.0.0/28, GOOD",
        "192.0.2.254, 10.9.0.0/28, WARNING",
        "10.0.0.254, 192.0.2.80, PROBLEM"
    })
    void doctor_checks_that_bgp_announces_the_nat_prefix(String router, String exportedPrefix, Finding.Level level) {
        // Backends reply to the NAT source addresses in 10.9.0.0/28, so their router must learn that prefix.
        BgpStatus status = new BgpStatus(
                        List.of(),
                        List.of(new BgpStatus.Session("router1", router, "established", List.of(exportedPrefix), "")),
                        Optional.empty())
                .withSources(List.of(new BgpStatus.Source(Cidr.parse("10.9.0.0/28"), Optional.empty())));

        assertThat(checks.examine(status)).extracting(Finding::level).containsExactly(level);
    }
}
