package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that the circuit breaker stops using a server if connections to it fail. No health checks are involved. */
abstract class CircuitCases {

    /** How a server fails. */
    private enum Failure {
        /** No process listens on the server's port, so the server answers each SYN with an RST. */
        REFUSES {
            @Override
            void inject(ControlSite control) {
                control.server(2).close();
            }
        },
        /** The port is open, but connections are reset at once. */
        RESETS {
            @Override
            void inject(ControlSite control) {
                control.server(2).setResetsConnections(true);
            }
        },
        /** Packets to the port are silently dropped. */
        DROPS {
            @Override
            void inject(ControlSite control) {
                control.site()
                        .serverHost(2)
                        .run("nft 'add table inet hole; add chain inet hole in { type filter hook input priority 0; };"
                                + " add rule inet hole in tcp dport "
                                + control.target(2).port() + " drop'");
            }
        };

        abstract void inject(ControlSite control);
    }

    private final ControlSite shared;

    CircuitCases(ControlSite shared) {
        this.shared = shared;
    }

    static String breakerConfig(int resetMs) {
        return ":circuit-breaker {:enabled true :window-size-ms 10000 :reset-timeout-ms " + resetMs + "}";
    }

    @ParameterizedTest
    @EnumSource
    void the_circuit_breaker_opens_for_a_failing_server(Failure failure) {
        ControlSite control = shared.withNewService(2, breakerConfig(600_000), ":syn-timeout-sec 1");
        LabAdminClient api = control.api();
        failure.inject(control);

        int unanswered = control.requestUntilWeightsAre(100, 0);

        assertThat(api.reason(2)).startsWith("circuit open");
        assertThat(control.request(200)).isEqualTo(Map.of("web1", 200));
        Measurements.report(
                "the circuit of a server that %s connections opened after %d failures: %s",
                failure.name().toLowerCase(java.util.Locale.ROOT), unanswered, api.reason(2));
    }

    /**
     * Both proxies forward to the same target address, and leave the destination port unchanged. The proxy "web"
     * reaches an open port of the target, and the proxy "closed" reaches a closed port.
     */
    @Test
    void errors_through_one_proxy_do_not_open_the_circuit_of_another_proxy() {
        ControlSite control = shared.withNewService(1, "", "");
        LabAdminClient api = control.api();
        int port = control.target(1).port();
        String proxy = """
                {:name "%s" :listen {:interfaces ["front"] :address "%s" :ports ["%d-%d"]}
                 :default-target [{:ip "%s"}] %s}""";
        Object server = control.target(1).address();
        control.weir().writeConfig("""
                {:proxies [%s %s] :settings {:pin-path "%s" :admin-api {:enabled true} :closing-timeout-sec 1}}
                """.formatted(
                        proxy.formatted("web", Site.VIP_V4, port, port + 1, server, breakerConfig(600_000)),
                        proxy.formatted("closed", Site.VIP_V4, port + 2, port + 3, server, breakerConfig(600_000)),
                        control.weir().pinPath()));
        api.post("reload", "");

        Await.until("the circuit of the proxy to the closed port is open", () -> {
            assertThat(control.requestOnPort(port + 2)).isEqualTo(ControlSite.NO_RESPONSE);
            return api.proxiesWithOpenCircuits().contains("closed");
        });

        assertThat(api.proxiesWithOpenCircuits()).containsExactly("closed");
        assertThat(control.requestOnPort(port)).isEqualTo("web1");
    }
}
