package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Conditions;
import io.weir.engine.DataplaneException;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.AddProxy;
import io.weir.engine.facts.Event.Replace;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that replacing the whole configuration writes only the differences, and is atomic. */
class ReplaceTest {

    private static final String WEB =
            "web: eth0 80 tcp -> 10.0.0.1:8080*50 10.0.0.2:8080*50; 192.168.0.0/16 -> 10.0.0.9:80";
    private static final String OTHER_WEB =
            "web: eth0 80 tcp -> 10.0.0.1:8080*10 10.0.0.3:8080*90; 192.168.0.0/16 -> 10.0.0.9:80";
    private static final String DNS = "dns: eth0 53 udp -> 10.0.0.3:53";
    private static final String API = "api: eth1 81 tcp -> 10.0.0.4:81";
    private static final ProxyTarget DRAINED = new ProxyTarget("web", Endpoint.parse("10.0.0.2:8080"));

    private final EngineFixture fixture = new EngineFixture();

    @BeforeEach
    void setUp() {
        fixture.setLinks("eth0=2 eth1=3");
        fixture.report(new Event.PathsChanged(Map.of()));
        fixture.apply(WEB, DNS);
        fixture.dataplane.takeWrites();
    }

    @Test
    void reloading_the_same_configuration_writes_nothing() {
        Snapshot before = fixture.engine.snapshot();

        assertThat(replace(WEB, DNS)).isCompletedWithValueMatching(Snapshot::synchronised);

        assertThat(fixture.dataplane.takeWrites()).isEmpty();
        assertThat(fixture.engine.snapshot().proxies()).hasSize(2).isEqualTo(before.proxies());
    }

    @ParameterizedTest
    @ValueSource(strings = {DNS, "dns: eth0 80 tcp -> 10.0.0.3:53", "new: eth0 80 tcp -> 10.0.0.3:53"})
    void a_proxy_keeps_its_id_when_it_moves_to_another_port_even_if_the_old_port_is_reused(String otherProxy) {
        int id = fixture.engine.snapshot().proxy("web").orElseThrow().number();

        Snapshot moved =
                replace(otherProxy, WEB.replace("eth0 80", "eth0 8000")).join();

        assertThat(moved.proxy("web").orElseThrow().number()).isEqualTo(id);
    }

    @ParameterizedTest
    @ValueSource(strings = {"10.0.0.4:81", "10.0.0.1:8080*50 10.0.0.4:81*50"})
    void a_renamed_proxy_keeps_its_id_even_if_another_proxy_takes_its_old_name(String otherTargets) {
        int id = fixture.engine.snapshot().proxy("web").orElseThrow().number();

        Snapshot renamed = replace("web: eth0 81 tcp -> " + otherTargets, WEB.replace("web", "legacy"))
                .join();

        assertThat(renamed.proxy("legacy").orElseThrow().number()).isEqualTo(id);
    }

    @Test
    void two_proxies_keep_their_ids_when_they_swap_ports() {
        Snapshot before = fixture.engine.snapshot();

        Snapshot swapped = replace(WEB.replace("80 tcp", "53 udp"), DNS.replace("53 udp", "80 tcp"))
                .join();

        assertThat(swapped.proxies().stream().map(Snapshot.ProxyStatus::number))
                .containsExactlyElementsOf(before.proxies().stream()
                        .map(Snapshot.ProxyStatus::number)
                        .toList());
    }

    @Test
    void a_reload_writes_only_the_changed_proxy_to_the_data_path() {
        Snapshot before = fixture.engine.snapshot();

        assertThat(replace(OTHER_WEB, DNS)).isCompletedWithValueMatching(Snapshot::synchronised);

        // Expect three writes: add the target, write a new lookup table, and point the target group at that table.
        assertThat(fixture.dataplane.takeWrites())
                .extracting(WriteText::of)
                .containsExactly(
                        "target 5 = 10.0.0.3:8080",
                        "slots 4101+4099 = 1 x 410, 5 x 3689",
                        "group 1 V4 = slots 4101+4099");
        assertThat(fixture.engine.snapshot().proxy("dns").orElseThrow())
                .isEqualTo(before.proxy("dns").orElseThrow());
        assertThat(fixture.engine.snapshot().proxy("web").orElseThrow().routes().getFirst())
                .isEqualTo(before.proxy("web").orElseThrow().routes().getFirst());
    }

    @Test
    void a_failure_of_any_write_restores_the_previous_configuration() {
        drain();
        Image before = fixture.dataplane.read();
        int failingWrite = 0;
        failWriteAt(failingWrite);
        while (replace(OTHER_WEB, API).isCompletedExceptionally()) {
            assertRolledBack(before);
            failWriteAt(++failingWrite);
        }

        assertThat(failingWrite).isGreaterThan(5);
        assertThat(fixture.engine.snapshot().proxies())
                .extracting(status -> status.proxy().name())
                .containsExactly("web", "api");
    }

    private void drain() {
        fixture.submit(new Event.StartDrain(Optional.of("web"), DRAINED.endpoint(), Optional.empty()));
        fixture.dataplane.takeWrites();
    }

    private void failWriteAt(int index) {
        int[] writeCount = {0};
        fixture.dataplane.failsWrite = write -> writeCount[0]++ == index;
    }

    private void assertRolledBack(Image before) {
        Snapshot snapshot = fixture.engine.snapshot();
        assertThat(snapshot.synchronised()).isTrue();
        assertThat(snapshot.lastError()).isEmpty();
        assertThat(snapshot.proxies())
                .extracting(status -> status.proxy().name())
                .containsExactly("web", "dns");
        assertThat(snapshot.conditions().isDrained(DRAINED)).isTrue();
        Image current = fixture.dataplane.read();
        assertThat(current.services().keySet()).isEqualTo(before.services().keySet());
        assertThat(current.routes().keySet()).isEqualTo(before.routes().keySet());
        assertThat(current.hooks()).isEqualTo(before.hooks());
        assertThat(current.parameters()).isEqualTo(before.parameters());
        current.services()
                .forEach((key, service) -> assertThat(fixture.dataplane.reachableTargets(service.group()))
                        .as(key.toString())
                        .isEqualTo(expectedTargets(key.port())));
    }

    private static Set<Endpoint> expectedTargets(int port) {
        return port == 80 ? Set.of(Endpoint.parse("10.0.0.1:8080")) : Set.of(Endpoint.parse("10.0.0.3:53"));
    }

    @Test
    void a_failed_rollback_is_retried_later() {
        Image before = fixture.dataplane.read();
        int[] writeCount = {0};
        fixture.dataplane.failsWrite = write -> writeCount[0]++ >= 2;

        assertThat(replace(OTHER_WEB, API).exceptionNow()).isInstanceOf(DataplaneException.class);
        assertThat(fixture.engine.snapshot().synchronised()).isFalse();
        assertThat(fixture.engine.snapshot().proxy("dns")).isPresent();

        fixture.dataplane.failsWrite = write -> false;
        fixture.advance(60_000);

        assertThat(fixture.engine.snapshot().synchronised()).isTrue();
        assertThat(fixture.dataplane.read().services().keySet())
                .isEqualTo(before.services().keySet());
        assertThat(fixture.dataplane.hooks).isEqualTo(before.hooks());
    }

    @Test
    void a_failed_attach_rolls_back_the_whole_change() {
        fixture.dataplane.failsWrite = write -> write instanceof Write.Attach;

        assertThat(replace(OTHER_WEB, DNS, API).exceptionNow()).isInstanceOf(DataplaneException.class);

        Snapshot snapshot = fixture.engine.snapshot();
        assertThat(snapshot.synchronised()).isTrue();
        assertThat(snapshot.proxies())
                .extracting(status -> status.proxy().name())
                .containsExactly("web", "dns");
        assertThat(fixture.dataplane.hooks).containsOnlyKeys("eth0");
    }

    @Test
    void an_inconsistent_configuration_is_refused_before_anything_is_written() {
        assertThat(replace(WEB, "again: eth0 80 tcp -> 10.0.0.1:80").exceptionNow())
                .isInstanceOfSatisfying(
                        RefusedException.class,
                        refused -> assertThat(refused.reason()).isEqualTo(Reason.LISTENER_CONFLICT));
        assertThat(fixture.dataplane.takeWrites()).isEmpty();
        assertThat(fixture.engine.snapshot().proxies()).hasSize(2);
    }

    @Test
    void a_reload_cannot_add_an_interface_that_does_not_exist() {
        assertThat(replace("web: eth00 80 tcp -> 10.0.0.1:80").exceptionNow())
                .hasMessageContaining("'web' cannot listen on eth00: there is no interface of this name");
        assertThat(fixture.dataplane.takeWrites()).isEmpty();
        // In contrast, a reload still succeeds if an interface that is already configured (eth0) disappears.
        fixture.setLinks("eth1=3");

        assertThat(replace(WEB, DNS)).isCompleted();
        assertThat(fixture.engine.snapshot().unattached())
                .hasValueSatisfying(reason -> assertThat(reason).contains("not attached to eth0"));
    }

    @Test
    void the_bpf_programs_stay_attached_to_an_interface_when_it_is_renamed() {
        fixture.setLinks("eth7=2 eth1=3");

        assertThat(fixture.dataplane.takeWrites()).noneMatch(Write.Detach.class::isInstance);
        assertThat(fixture.engine.snapshot().unattached()).isEmpty();

        assertThat(replace("web: eth7 80 tcp -> 10.0.0.1:8080")).isCompleted();
        assertThat(fixture.dataplane.hooks).containsOnlyKeys("eth7");
    }

    @Test
    void bpf_programs_stay_on_the_old_interface_if_attaching_to_the_new_interface_fails() {
        fixture.dataplane.failsWrite = write -> write instanceof Write.Attach;

        assertThat(replace("web: eth1 80 tcp -> 10.0.0.1:8080")).isCompletedExceptionally();

        assertThat(fixture.dataplane.takeWrites()).isNotEmpty().doesNotContain(new Write.Detach("eth0"));
        assertThat(fixture.dataplane.hooks).containsOnlyKeys("eth0");
    }

    @Test
    void rolling_back_a_reload_does_not_undo_other_commands_of_the_same_batch() {
        fixture.dataplane.failsWrite = write -> write instanceof Write.Attach;
        CompletableFuture<Snapshot> first =
                fixture.engine.submit(new AddProxy(ProxyText.proxy("a: eth0 82 -> 10.0.0.5:1")));
        CompletableFuture<Snapshot> replaced = fixture.engine.submit(replaceCommand(WEB, DNS, API));
        CompletableFuture<Snapshot> last =
                fixture.engine.submit(new AddProxy(ProxyText.proxy("b: eth0 83 -> 10.0.0.6:1")));

        fixture.engine.runOnce(fixture.nowMs);

        assertThat(replaced).isCompletedExceptionally();
        assertThat(first).isCompleted();
        assertThat(last).isCompletedWithValueMatching(Snapshot::synchronised);
        assertThat(fixture.engine.snapshot().proxies())
                .extracting(status -> status.proxy().name())
                .containsExactly("web", "dns", "a", "b");
    }

    @Test
    void a_reload_discards_drains_and_health_overrides_only_for_removed_targets() {
        drain();
        fixture.dataplane.allowsEmptyGroups = true;
        fixture.submit(new Event.ForceHealth("dns", Endpoint.parse("10.0.0.3:53"), Optional.of(false)));

        replace("web: eth0 80 tcp -> 10.0.0.1:8080*20 10.0.0.2:8080*80");

        Conditions conditions = fixture.engine.snapshot().conditions();
        assertThat(conditions.isDrained(DRAINED)).isTrue();
        assertThat(conditions.forced()).isEmpty(); // the reload removed the proxy "dns" and its health override
        assertThat(fixture.engine.snapshot().proxy("web").orElseThrow().targets())
                .extracting(Snapshot.TargetStatus::weight)
                .containsExactly(100, 0);
    }

    private CompletableFuture<Snapshot> replace(String... proxies) {
        return fixture.submit(replaceCommand(proxies));
    }

    private static Replace replaceCommand(String... proxies) {
        List<Proxy> parsed = Arrays.stream(proxies).map(ProxyText::proxy).toList();
        return new Replace(new Desired(parsed, Settings.DEFAULT));
    }
}
