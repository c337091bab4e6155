// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.Proxy;
import io.weir.model.ProxyProtocol;
import io.weir.testing.EdnFixtures;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProxyHeaderTest {

    private static Proxy proxy(String version) {
        return ConfigFile.parse("""
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80} :default-target {:ip "10.0.0.1" :port 8080} :proxy-protocol %s}]}
                """.formatted(version), "weir.edn").proxies().getFirst();
    }

    @ParameterizedTest
    @CsvSource({"127.0.0.1, 4, 11000c", "::1, 6, 210024"})
    void a_health_check_puts_its_own_addresses_into_the_proxy_protocol_header(
            String address, int family, String familyAndLengthHex) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.ofLiteral(address));
                HealthChecks checks = new HealthChecks()) {
            Probe probe = new Probe(Endpoint.of(address, server.getLocalPort()), HealthCheck.DEFAULT);

            assertThat(checks.run(probe.behind(proxy(":v1")))).isInstanceOf(CheckResult.Passed.class);
            try (Socket check = server.accept()) {
                assertThat(received(check))
                        .asString()
                        .isEqualTo(
                                "PROXY TCP%d %s %<s %d %d\r\n", family, address, check.getPort(), check.getLocalPort());
            }

            assertThat(checks.run(probe.behind(proxy(":v2")))).isInstanceOf(CheckResult.Passed.class);
            try (Socket check = server.accept()) {
                assertThat(HexFormat.of().formatHex(received(check)))
                        .isEqualTo(
                                "0d0a0d0a000d0a515549540a21%s%s%<s%04x%04x",
                                familyAndLengthHex,
                                HexFormat.of().formatHex(check.getInetAddress().getAddress()),
                                check.getPort(),
                                check.getLocalPort());
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        ":v2, :port 8081 :proxy-protocol true,  V2",
        "nil, :proxy-protocol true,             V1",
        ":v2, :proxy-protocol false,",
        ":v2, :port 8080,                       V2"
    })
    void a_health_check_can_override_whether_it_sends_a_proxy_protocol_header(
            String proxySetting, String options, ProxyProtocol expected) {
        Probe probe = new Probe(Endpoint.of("10.0.0.1", 8080), EdnFixtures.healthCheck(options));

        assertThat(probe.behind(proxy(proxySetting)).clientPath().header()).isEqualTo(Optional.ofNullable(expected));
    }

    @Test
    void a_health_check_inherits_the_proxy_protocol_setting() {
        // The target's health check must inherit ":proxy-protocol false" from the proxy's health check.
        HealthCheck check = ConfigFile.parse("""
                {:proxies [{:name "web" :listen {:port 80} :health-check {:proxy-protocol false}
                            :default-target {:ip "10.0.0.1" :port 8080 :health-check {:expected-codes [200]}}}]}
                """, "weir.edn")
                .proxies()
                .getFirst()
                .defaultGroup()
                .targets()
                .getFirst()
                .healthCheck()
                .orElseThrow();
        HealthCheck plain = check.withProxyProtocol(Optional.empty());

        assertThat(check.proxyProtocol()).contains(false);
        assertThat(check).isNotEqualTo(plain);
        assertThat(check.identity()).isNotEqualTo(plain.identity());
    }

    /** Returns the bytes that a health check sent. Does not read until EOF, because the check may end with an RST. */
    private static byte[] received(Socket check) throws IOException {
        byte[] bytes = new byte[200];
        return Arrays.copyOf(bytes, check.getInputStream().read(bytes));
    }

    @Test
    void a_health_check_on_a_separate_port_sends_no_proxy_protocol_header() {
        Endpoint target = Endpoint.of("10.0.0.1", 8080);
        HealthCheck defaults = HealthCheck.DEFAULT;
        HealthCheck onOtherPort = new HealthCheck(
                defaults.type(),
                defaults.path(),
                defaults.interval(),
                defaults.timeout(),
                1,
                1,
                defaults.expectedCodes(),
                Optional.empty(),
                Optional.of(8081),
                false);
        Probe probe = new Probe(target, defaults);

        assertThat(new Probe(target, onOtherPort)
                        .behind(proxy(":v1"))
                        .clientPath()
                        .header())
                .isEmpty();
        assertThat(probe.behind(proxy(":v1")))
                .isEqualTo(probe.behind(proxy(":v1")))
                .isNotEqualTo(probe.behind(proxy(":v2")))
                .isNotEqualTo(probe);
    }
}
