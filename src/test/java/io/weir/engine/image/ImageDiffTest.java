// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.Image.Match;
import io.weir.engine.image.Image.RouteKey;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.image.Image.SniKey;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.testing.EdnFixtures;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Tests the order of writes for overlapping routes and listeners. The most specific match must always win. */
class ImageDiffTest {

    private static final Image EMPTY = Image.empty(new Image.Parameters(Settings.DEFAULT.timeouts(), false, false, 0));
    private static final Optional<IpAddress> VIP = Optional.of(IpAddress.parse("192.0.2.1"));
    private static final String PROXY = """
            {:name "web" :listen {:address "192.0.2.1" :port 80} :default-target {:ip "10.0.0.1" :port 80}}""";

    /** Overlapping routes, ordered from most specific to least specific. */
    private static final List<Match> ROUTES = List.of(
            new SniKey(1, "www.example.com"),
            new SniKey(1, "*.example.com"),
            prefix("2001:db8:0:1::1/128"),
            prefix("2001:db8::/48"),
            prefix("10.1.2.3/32"),
            prefix("10.1.2.0/24"),
            prefix("10.1.0.0/23"),
            prefix("10.1.0.0/16"),
            prefix("10.0.0.0/8"),
            prefix("0.0.0.0/0"));

    /** Listeners that all match port 1100, ordered from most specific to least specific. */
    private static final List<ServiceKey> LISTENERS = List.of(
            new ServiceKey(VIP, 0, 1100, 0, Protocol.TCP),
            new ServiceKey(VIP, 0, 1100, 16, Protocol.TCP),
            new ServiceKey(VIP, 0, 1088, 10, Protocol.TCP),
            new ServiceKey(VIP, 0, 1024, 6, Protocol.TCP),
            new ServiceKey(Optional.empty(), 2, 1100, 0, Protocol.TCP),
            new ServiceKey(Optional.empty(), 2, 1024, 6, Protocol.TCP));

    @Test
    void the_most_specific_route_is_added_first() {
        assertThat(writtenKeys(EMPTY, image(List.of(), ROUTES))).isEqualTo(ROUTES);
    }

    @Test
    void the_most_specific_route_is_removed_last() {
        assertThat(writtenKeys(image(List.of(), ROUTES), EMPTY)).isEqualTo(ROUTES.reversed());
    }

    @Test
    void the_most_specific_listener_is_added_first() {
        assertThat(writtenKeys(EMPTY, image(LISTENERS, List.of()))).isEqualTo(LISTENERS);
    }

    @Test
    void the_most_specific_listener_is_removed_last() {
        assertThat(writtenKeys(image(LISTENERS, List.of()), EMPTY)).isEqualTo(LISTENERS.reversed());
    }

    private static RouteKey prefix(String text) {
        return new RouteKey(1, Cidr.parse(text));
    }

    private static Image image(List<ServiceKey> listeners, List<Match> routes) {
        Proxy proxy = EdnFixtures.desired(PROXY, "").proxies().getFirst();
        Image.Service service = new Image.Service(1, 1, ServiceOptions.of(proxy, Protocol.TCP, Settings.DEFAULT));
        return new Image(
                Map.of(),
                Map.of(),
                Map.of(),
                listeners.stream().collect(Collectors.toMap(key -> key, _ -> service)),
                routes.stream().collect(Collectors.toMap(key -> key, _ -> new Image.Route(1, false))),
                Map.of(),
                Map.of(),
                EMPTY.parameters());
    }

    /** Returns the keys of the listeners and routes in the order in which they are written. */
    private static List<Object> writtenKeys(Image installed, Image desired) {
        return ImageDiff.diff(installed, desired).stream()
                .map(ImageDiffTest::key)
                .toList();
    }

    private static Object key(Write write) {
        return switch (write) {
            case Write.PutService put -> put.key();
            case Write.RemoveService remove -> remove.key();
            case Write.PutRoute put -> put.key();
            case Write.RemoveRoute remove -> remove.key();
            default -> throw new AssertionError("unexpected write: " + write);
        };
    }
}
