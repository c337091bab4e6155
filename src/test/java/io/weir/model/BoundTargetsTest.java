package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Contradiction.LinkLocal;
import io.weir.model.Contradiction.LinkLocal.Why;
import io.weir.model.Settings.XdpMode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class BoundTargetsTest {

    private static final Endpoint BACK_TARGET = Endpoint.of("fe80::1%back", 80);

    @ParameterizedTest
    @EnumSource(XdpMode.class)
    void link_local_targets_are_valid_in_every_xdp_mode(XdpMode mode) {
        List<Proxy> proxies = List.of(proxy("a", List.of("front"), "fe80::1%back", "::1"));
        assertThat(contradictions(proxies, Settings.DEFAULT.withXdpMode(mode))).isEmpty();
    }

    @Test
    void a_link_local_target_is_refused_if_its_interface_is_not_listed_in_reply_interfaces() {
        List<Proxy> proxies = List.of(proxy("a", List.of("front"), "fe80::1%back", "::1"));
        assertThat(contradictions(proxies, Settings.DEFAULT.withReplyInterfaces(Optional.of(List.of("front")))))
                .containsExactly(new LinkLocal(0, BACK_TARGET, Why.REPLIES_MISSED));
    }

    @Test
    void link_local_targets_that_differ_only_in_their_ipv6_zone_are_refused() {
        assertThat(contradictions(
                        List.of(
                                proxy("a", List.of("front"), "fe80::1%back"),
                                proxy("b", List.of("front"), "fe80::1%back"),
                                proxy("c", List.of("front"), "fe80::1%side")),
                        Settings.DEFAULT))
                .containsExactly(new LinkLocal(2, Endpoint.of("fe80::1%side", 80), Why.ALIKE));
    }

    private static List<Contradiction> contradictions(List<Proxy> proxies, Settings settings) {
        List<Contradiction> contradictions = new ArrayList<>();
        BoundTargets.check(proxies, settings, contradictions::add);
        return contradictions;
    }

    private static Proxy proxy(String name, List<String> interfaces, String... targets) {
        Group group = new Group(Arrays.stream(targets)
                .map(target -> Target.of(Endpoint.of(target, 80), 100 / targets.length))
                .toList());
        Listen listen = new Listen(interfaces, 80, Optional.empty(), Set.of(Protocol.TCP));
        return new Proxy(name, listen, group, List.of(), List.of(), false, Optional.empty());
    }
}
