package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import io.weir.policy.VipRole;
import io.weir.policy.VipRole.Told;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HeldVipsTest {

    private static final String VIP = "192.0.2.80";

    /**
     * Each row gives a host's VRRP state, listeners and addresses, followed by the expected VIPs. The host always has
     * the static address 192.0.2.1, which must not count as a VIP.
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(nullValues = "-", delimiter = '|', textBlock = """
        VIP assigned, role reported                      | MASTER | true  | 192.0.2.80            | true  | 192.0.2.80 on front
        VIP assigned, no role reported                   | -      | true  | 192.0.2.80            | true  | 192.0.2.80 on front
        VIP left by a killed keepalived                  | MASTER | false | 192.0.2.80            | true  | 192.0.2.80 on front
        VIP added after the node stopped                 | BACKUP | true  | 192.0.2.80 192.0.2.81 | true  | 192.0.2.80 on front
        VIP removed after the node stopped               | MASTER | true  | 192.0.2.80            | false | -
        VIP on the peer                                  | BACKUP | true  | 192.0.2.80            | false | -
        static address after keepalived stopped          | STOP   | false | 192.0.2.80            | true  | -
        no VRRP                                          | -      | false | 192.0.2.80            | true  | -
        wildcard listener on a master                    | MASTER | true  | 192.0.2.81 any        | false | those of clients
        listener addresses unknown                       | MASTER | false | -                     | false | those of clients
        wildcard listener on a backup                    | BACKUP | true  | any                   | true  | -
        """)
    void a_host_detects_which_vips_it_holds(
            String description,
            String role,
            boolean isVrrpRunning,
            String listeners,
            boolean isAssigned,
            String expected) {
        Map<String, VipRole> roles = Told.of(String.valueOf(role))
                .map(reported -> Map.of("clients", VipRole.first(reported, 1)))
                .orElse(Map.of());
        Set<Optional<IpAddress>> listenAddresses = Optional.ofNullable(listeners).stream()
                .flatMap(text -> Arrays.stream(text.split(" ")))
                .map(address ->
                        address.equals("any") ? Optional.<IpAddress>empty() : Optional.of(IpAddress.parse(address)))
                .collect(Collectors.toSet());
        Map<IpAddress, String> addresses = Stream.concat(
                        Stream.of("192.0.2.1"), isAssigned ? Stream.of(VIP) : Stream.of())
                .collect(Collectors.toMap(IpAddress::parse, _ -> "front"));

        assertThat(HeldVips.of(roles, isVrrpRunning, listenAddresses, addresses))
                .containsExactlyElementsOf(
                        Optional.ofNullable(expected).stream().toList());
    }
}
