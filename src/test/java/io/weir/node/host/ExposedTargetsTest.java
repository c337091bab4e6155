package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.node.host.FilterChecks.Service;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the warning that clients can reach targets directly. Clients are on eth0, and targets are behind eth1. */
class ExposedTargetsTest {

    private static final String EMPTY_RULESET = "{\"nftables\": []}";
    private static final String DROP_RULESET = """
            {"nftables": [
              {"chain": {"family": "inet", "table": "filter", "name": "forward", "hook": "forward", "policy": "drop"}}]}
            """;

    private static Optional<String> warning(
            String rules, String clientInterface, String targetInterface, String... targets) throws IOException {
        Map<Endpoint, String> paths = new HashMap<>();
        for (String target : targets) {
            paths.put(Endpoint.of(target, 8080), targetInterface);
        }
        Listen listen = new Listen(
                List.of(clientInterface), 80, Optional.of(IpAddress.parse("192.0.2.80")), Set.of(Protocol.TCP));
        return new ExposedTargets(
                        Firewall.parse(rules.getBytes(StandardCharsets.UTF_8))::passes,
                        "",
                        Set.of("lo", "eth0", "eth1")::contains)
                .check(List.of(new Service(listen, paths.keySet())), paths)
                .map(Finding::text);
    }

    @Test
    void the_warning_lists_the_exposed_targets_and_explains_how_to_protect_them() throws IOException {
        assertThat(warning(EMPTY_RULESET, "eth0", "eth1", "10.0.0.1", "10.0.0.2"))
                .contains(
                        "hosts on eth0 reach every port of 10.0.0.1, 10.0.0.2 directly, because Weir"
                                + " enables IP forwarding: set :protect-targets true, or use the firewall rules in /usr/share/doc/weir/docs/firewall.md");
        assertThat(warning(EMPTY_RULESET, "eth0", "eth1", "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "fd00::1"))
                .hasValueSatisfying(
                        text -> assertThat(text).contains("of 10.0.0.1, 10.0.0.2, 10.0.0.3 and 2 more directly"));
    }

    @Test
    void targets_are_not_reported_as_exposed_if_the_firewall_drops_forwarded_packets() throws IOException {
        assertThat(warning(DROP_RULESET, "eth0", "eth1", "10.0.0.1")).isEmpty();
    }

    @Test
    void a_target_counts_as_exposed_only_if_clients_can_reach_it_through_this_host() throws IOException {
        assertThat(warning(EMPTY_RULESET, "eth0", "eth0", "10.0.0.1"))
                .as("on the clients' own link")
                .isEmpty();
        assertThat(warning(EMPTY_RULESET, "lo", "eth1", "10.0.0.1"))
                .as("listener on loopback")
                .isEmpty();
        assertThat(warning(EMPTY_RULESET, "eth7", "eth1", "10.0.0.1"))
                .as("listener interface missing on this host")
                .isEmpty();
        assertThat(warning(EMPTY_RULESET, "eth0", "eth1", "fe80::1%eth1"))
                .as("link-local")
                .isEmpty();
    }
}
