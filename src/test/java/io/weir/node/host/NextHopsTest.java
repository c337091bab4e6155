package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.net.RoutingTable.Hop;
import io.weir.linux.net.RoutingTable.Route;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Routes are written like {@code ip route} output: {@code TABLE PREFIX METRIC [via GATEWAY] dev INDEX…}. */
class NextHopsTest {

    @ParameterizedTest(name = "{0}")
    @CsvSource(
            delimiter = '|',
            value = {
                "a target on a link is its own next hop | 10.0.0.5:80 | main 10.0.0.0/24 0 dev 2 | 10.0.0.5@2",
                "a target behind a router has its gateway | 10.1.0.5:80 | main 10.1.0.0/16 0 via 10.0.0.1 dev 2 | 10.0.0.1@2",
                "gateways towards clients are included | 10.0.0.5:80 | main 0.0.0.0/0 0 via 192.0.2.1 dev 3; main 10.0.0.0/24 0 dev 2 | 10.0.0.5@2 192.0.2.1@3",
                "the most specific route wins | 10.0.0.5:80 | main 10.0.0.0/24 0 dev 2; main 10.0.0.5/32 0 dev 3 | 10.0.0.5@3",
                "the most specific route wins when it comes first | 10.0.0.5:80 | main 10.0.0.5/32 0 dev 3; main 10.0.0.0/24 0 dev 2 | 10.0.0.5@3",
                "the lowest metric wins | 10.0.0.5:80 | main 10.0.0.0/24 100 dev 2; main 10.0.0.0/24 50 dev 3 | 10.0.0.5@3",
                "a host route via a gateway overrides the connected route | 10.0.0.5:80 | main 10.0.0.0/24 0 dev 2; main 10.0.0.5/32 0 via 10.0.0.1 dev 2 | 10.0.0.1@2",
                "a rule may choose any table | 10.0.0.5:80 | main 10.0.0.0/24 0 dev 2; 100 10.0.0.0/24 0 dev 7 | 10.0.0.5@2 10.0.0.5@7",
                "all paths of a multipath route are included | 10.1.0.5:80 | main 10.1.0.0/16 0 via 10.0.0.1 dev 2 via 10.2.0.1 dev 3 | 10.0.0.1@2 10.2.0.1@3",
                "IPv6 lists each path as a separate route | [fd00::5]:80 | main fd00::/64 256 dev 2; main fd00::/64 256 dev 3 | fd00::5@2 fd00::5@3",
                "an IPv4 route can have an IPv6 gateway | 10.1.0.5:80 | main 10.1.0.0/16 0 via fe80::1 dev 2 | fe80::1@2",
                "a local address has no next hop | 10.0.0.5:80 | main 10.0.0.0/24 0 dev 2; local 10.0.0.5/32 0 local dev 2 | ''",
                "a reject route has no next hop | 10.0.0.5:80 | main 10.0.0.0/24 0 dev 2; main 10.0.0.5/32 0 | ''",
                "a link-local target has the interface of its zone | [fe80::5%eth1]:80 | main fe80::/64 256 dev 2 | fe80::5@9",
                "two ports of one address share a next hop | 10.0.0.5:80 10.0.0.5:81 | main 10.0.0.0/24 0 dev 2 | 10.0.0.5@2"
            })
    void the_next_hops_of_targets_are_derived_from_the_routing_table(
            String description, String targets, String routes, String expected) {
        NextHops hops = new NextHops(
                Stream.of(targets.split(" ")).map(Endpoint::parse).collect(Collectors.toSet()), Map.of("eth1", 9));
        Stream.of(routes.split("; ")).map(NextHopsTest::parseRoute).forEach(hops::add);

        assertThat(hops.all().stream().map(hop -> hop.address() + "@" + hop.interfaceIndex()))
                .as(description)
                .hasSameElementsAs(expected.isEmpty() ? Set.of() : Set.of(expected.split(" ")));
    }

    private static Route parseRoute(String text) {
        String[] tokens = text.split(" ");
        Cidr prefix = Cidr.parse(tokens[1]);
        List<Hop> hops = new ArrayList<>();
        byte[] gateway = {};
        boolean isLocal = false;
        for (int i = 3; i < tokens.length; i++) {
            switch (tokens[i]) {
                case "via" -> gateway = IpAddress.parse(tokens[++i]).bytes();
                case "local" -> isLocal = true;
                default -> {
                    hops.add(new Hop(Integer.parseInt(tokens[++i]), gateway));
                    gateway = new byte[0];
                }
            }
        }
        int table = switch (tokens[0]) {
            case "main" -> 254;
            case "local" -> 255;
            default -> Integer.parseInt(tokens[0]);
        };
        return new Route(
                table,
                prefix.address().bytes(),
                prefix.prefixLength(),
                Integer.parseInt(tokens[2]),
                isLocal,
                isLocal ? List.of() : hops,
                0);
    }
}
