package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.Event;
import io.weir.engine.facts.Observed;
import io.weir.engine.facts.State;
import io.weir.engine.plan.ObservedChanges;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ObservedChangesTest {

    private static final Observed BEFORE = Observed.EMPTY
            .withLinks(Map.of("eth0", new Event.Link(2)))
            .withNames(Map.of("api.example", List.of(IpAddress.parse("10.0.0.1"))));

    private final Proxy fixed = ProxyText.proxy("web: eth0 80 -> 10.0.0.9:8080");
    private final Proxy named = ProxyText.proxy("api: eth0 81 -> api.example:8080");

    @Test
    void no_proxy_is_affected_if_interfaces_and_dns_results_are_unchanged() {
        ObservedChanges changes =
                changesTo(BEFORE.withLinks(Map.of("eth0", new Event.Link(2))).withNames(BEFORE.names()));

        assertThat(changes.affectedProxies().test(fixed)).isFalse();
        assertThat(changes.affectedProxies().test(named)).isFalse();
    }

    @Test
    void a_new_dns_result_affects_only_the_proxies_that_use_the_host_name() {
        ObservedChanges changes =
                changesTo(BEFORE.withNames(Map.of("api.example", List.of(IpAddress.parse("10.0.0.2")))));

        assertThat(changes.affectedProxies().test(fixed)).isFalse();
        assertThat(changes.affectedProxies().test(named)).isTrue();
    }

    @Test
    void a_changed_interface_index_affects_proxies_that_listen_on_that_interface() {
        ObservedChanges changes = changesTo(BEFORE.withLinks(Map.of("eth0", new Event.Link(3))));

        assertThat(changes.affectedProxies().test(fixed)).isTrue();
        assertThat(changes.affectedProxies().test(named)).isTrue();
    }

    @Test
    void a_new_interface_affects_only_proxies_that_use_it() {
        Proxy scoped = ProxyText.proxy("far: eth0 82 -> [fe80::9%eth1]:8080");
        ObservedChanges changes =
                changesTo(BEFORE.withLinks(Map.of("eth0", new Event.Link(2), "eth1", new Event.Link(3))));

        assertThat(changes.affectedProxies().test(fixed)).isFalse();
        assertThat(changes.affectedProxies().test(scoped)).isTrue();
    }

    @Test
    void a_changed_interface_index_does_not_affect_a_proxy_with_a_vip() {
        Proxy vip = ProxyText.proxy("vip: eth0 10.9.0.1 80 -> 10.0.0.9:8080");

        assertThat(changesTo(BEFORE.withLinks(Map.of("eth0", new Event.Link(3))))
                        .affectedProxies()
                        .test(vip))
                .isFalse();
    }

    private static ObservedChanges changesTo(Observed after) {
        return ObservedChanges.between(State.INITIAL.with(BEFORE), State.INITIAL.with(after));
    }
}
