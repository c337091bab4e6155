package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ProxyTest {

    private static final ProxyOption<Integer> RETRIES = new ProxyOption<>("retries", 0, _ -> {});
    private static final Listen LISTEN = new Listen(List.of("eth0"), 443, Optional.empty(), Set.of(Protocol.TCP));
    private static final Group GROUP = new Group(List.of(Target.of(Endpoint.of("10.0.0.1", 443), 100)));
    private static final List<SniRoute> ROUTES = List.of(new SniRoute("a.example", GROUP, false));

    private final Proxy plain = new Proxy("web", LISTEN, GROUP, List.of(), ROUTES, false, Optional.empty());
    private final Proxy retrying = plain.with(RETRIES, 2);

    @Test
    void proxies_are_equal_only_if_their_effective_options_are_equal() {
        assertThat(plain.option(RETRIES)).isZero();
        assertThat(retrying).isNotEqualTo(plain).isNotEqualTo(plain.with(RETRIES, 3));
        assertThat(retrying).isEqualTo(plain.with(RETRIES, 2)).asString().contains("retries=2");
        assertThat(retrying.with(RETRIES, 0)).isEqualTo(plain).hasSameHashCodeAs(plain);
        assertThat(retrying.sniRoutes()).isEqualTo(ROUTES);
        assertThatThrownBy(retrying.sniRoutes()::removeFirst).isInstanceOf(UnsupportedOperationException.class);
    }

    @Test
    void changing_the_routes_or_targets_of_a_proxy_does_not_change_its_options() {
        assertThat(List.of(
                        retrying.withDefaultGroup(GROUP),
                        retrying.withSourceRoutes(List.of()),
                        retrying.withSniRoutes(List.of()).withSniRoutes(ROUTES),
                        retrying.with(WhenNoTarget.REJECT)))
                .allSatisfy(changed -> assertThat(changed.option(RETRIES)).isEqualTo(2));
        assertThat(plain.withSniRoutes(retrying.sniRoutes())).isEqualTo(plain);
    }

    @Test
    void a_proxy_rebuilt_from_its_record_components_keeps_its_options() {
        Proxy copy = switch (retrying) {
            case Proxy(
                    var name,
                    var listen,
                    var group,
                    var sourceRoutes,
                    var sniRoutes,
                    var sticky,
                    var breaker,
                    var action) -> new Proxy(name, listen, group, sourceRoutes, sniRoutes, sticky, breaker, action);
        };
        assertThat(copy).isEqualTo(retrying);
    }
}
