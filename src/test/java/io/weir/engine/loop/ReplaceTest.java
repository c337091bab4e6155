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

/** Tests that replacing the whole configuration writes only the differences, and is atomic. */
class ReplaceTest {

    private static final String WEB =
            "web: eth0 80 tcp -> 10.0.0.1:8080*50 10.0.0.2:8080*50; 192.168.0.0/16 -> 10.0.0.9:80";
    private static final String OTHER_WEB =
            "web: eth0 80 tcp -> 10.0.0.1:8080*10 10.0.0.3:8080*90; 192.168.0.0/16 -> 10.0.0.9:80";
    private static final String DNS = "dns: eth0 53 udp -> 10.0.0.3:53";
    private static final String API = "api: eth1 81 tcp -> 10.0.0.4:81";
    private static final ProxyTarget DRAINED = new ProxyTarget("web", Endpoint.parse("10.0.0.2:8080"));

    private final Rig rig = new Rig();

    @BeforeEach
    void run() {
        rig.links("eth0=2 eth1=3");
        rig.tell(new Event.PathsChanged(Map.of()));
        rig.apply(WEB, DNS);
        rig.dataplane.takeWrites();
    }

    @Test
    void reloading_the_same_configuration_writes_nothing() {
        Snapshot before = rig.engine.snapshot();

        assertThat(replace(WEB, DNS)).isCompletedWithValueMatching(Snapshot::synchronised);

        assertThat(rig.dataplane.takeWrites()).isEmpty();
        assertThat(rig.engine.snapshot().proxies()).hasSize(2).isEqualTo(before.proxies());
    }

    @Test
    void a_reload_writes_only_the_changed_proxy_to_the_data_path() {
        Snapshot before = rig.engine.snapshot();

        assertThat(replace(OTHER_WEB, DNS)).isCompletedWithValueMatching(Snapshot::synchronised);

        // Expect three writes: add the target, write a new lookup table, and point the target group at that table.
        assertThat(rig.dataplane.takeWrites())
                .extracting(WriteText::of)
                .containsExactly(
                        "target 5 = 10.0.0.3:8080",
                        "slots 4101+4099 = 1 x 410, 5 x 3689",
                        "group 1 V4 = slots 4101+4099");
        assertThat(rig.engine.snapshot().proxy("dns").orElseThrow())
                .isEqualTo(before.proxy("dns").orElseThrow());
        assertThat(rig.engine.snapshot().proxy("web").orElseThrow().routes().getFirst())
                .isEqualTo(before.proxy("web").orElseThrow().routes().getFirst());
    }

    @Test
    void a_failure_of_any_write_restores_the_previous_configuration() {
        drain();
        Image before = rig.dataplane.read();
        int refused = 0;
        refuseOnce(refused);
        while (replace(OTHER_WEB, API).isCompletedExceptionally()) {
            assertAsBefore(before);
            refuseOnce(++refused);
        }

        assertThat(refused).isGreaterThan(5);
        assertThat(rig.engine.snapshot().proxies())
                .extracting(status -> status.proxy().name())
                .containsExactly("web", "api");
    }

    private void drain() {
        rig.submit(new Event.StartDrain(Optional.of("web"), DRAINED.endpoint(), Optional.empty()));
        rig.dataplane.takeWrites();
    }

    private void refuseOnce(int number) {
        int[] seen = {0};
        rig.dataplane.refuses = write -> seen[0]++ == number;
    }

    private void assertAsBefore(Image before) {
        Snapshot snapshot = rig.engine.snapshot();
        assertThat(snapshot.synchronised()).isTrue();
        assertThat(snapshot.lastError()).isEmpty();
        assertThat(snapshot.proxies())
                .extracting(status -> status.proxy().name())
                .containsExactly("web", "dns");
        assertThat(snapshot.conditions().isDrained(DRAINED)).isTrue();
        Image now = rig.dataplane.read();
        assertThat(now.services().keySet()).isEqualTo(before.services().keySet());
        assertThat(now.routes().keySet()).isEqualTo(before.routes().keySet());
        assertThat(now.hooks()).isEqualTo(before.hooks());
        assertThat(now.parameters()).isEqualTo(before.parameters());
        now.services()
                .forEach((key, service) -> assertThat(rig.dataplane.reachable(service.group()))
                        .as(key.toString())
                        .isEqualTo(reachable(key.port())));
    }

    private static Set<Endpoint> reachable(int port) {
        return port == 80 ? Set.of(Endpoint.parse("10.0.0.1:8080")) : Set.of(Endpoint.parse("10.0.0.3:53"));
    }

    @Test
    void a_failed_rollback_is_completed_when_the_kernel_accepts_writes_again() {
        Image before = rig.dataplane.read();
        int[] seen = {0};
        rig.dataplane.refuses = write -> seen[0]++ >= 2;

        assertThat(replace(OTHER_WEB, API).exceptionNow()).isInstanceOf(DataplaneException.class);
        assertThat(rig.engine.snapshot().synchronised()).isFalse();
        assertThat(rig.engine.snapshot().proxy("dns")).isPresent();

        rig.dataplane.refuses = write -> false;
        rig.pass(60_000);

        assertThat(rig.engine.snapshot().synchronised()).isTrue();
        assertThat(rig.dataplane.read().services().keySet())
                .isEqualTo(before.services().keySet());
        assertThat(rig.dataplane.hooks).isEqualTo(before.hooks());
    }

    @Test
    void a_failed_attach_rolls_back_the_whole_change() {
        rig.dataplane.refuses = write -> write instanceof Write.Attach;

        assertThat(replace(OTHER_WEB, DNS, API).exceptionNow()).isInstanceOf(DataplaneException.class);

        Snapshot snapshot = rig.engine.snapshot();
        assertThat(snapshot.synchronised()).isTrue();
        assertThat(snapshot.proxies())
                .extracting(status -> status.proxy().name())
                .containsExactly("web", "dns");
        assertThat(rig.dataplane.hooks).containsOnlyKeys("eth0");
    }

    @Test
    void an_inconsistent_configuration_is_refused_before_anything_is_written() {
        assertThat(replace(WEB, "again: eth0 80 tcp -> 10.0.0.1:80").exceptionNow())
                .isInstanceOfSatisfying(
                        RefusedException.class,
                        refused -> assertThat(refused.reason()).isEqualTo(Reason.LISTENER_CONFLICT));
        assertThat(rig.dataplane.takeWrites()).isEmpty();
        assertThat(rig.engine.snapshot().proxies()).hasSize(2);
    }

    @Test
    void a_reload_accepts_a_missing_interface_only_if_it_was_already_configured() {
        assertThat(replace("web: eth00 80 tcp -> 10.0.0.1:80").exceptionNow())
                .hasMessageContaining("'web' cannot listen on eth00: there is no interface of this name");
        assertThat(rig.dataplane.takeWrites()).isEmpty();
        rig.links("eth1=3");

        assertThat(replace(WEB, DNS)).isCompleted();
        assertThat(rig.engine.snapshot().unattached())
                .hasValueSatisfying(why -> assertThat(why).contains("not attached to eth0"));
    }

    @Test
    void the_bpf_programs_stay_attached_to_an_interface_when_it_is_renamed() {
        rig.links("eth7=2 eth1=3");

        assertThat(rig.dataplane.takeWrites()).noneMatch(Write.Detach.class::isInstance);
        assertThat(rig.engine.snapshot().unattached()).isEmpty();

        assertThat(replace("web: eth7 80 tcp -> 10.0.0.1:8080")).isCompleted();
        assertThat(rig.dataplane.hooks).containsOnlyKeys("eth7");
    }

    @Test
    void bpf_programs_stay_on_the_old_interface_if_attaching_to_the_new_interface_fails() {
        rig.dataplane.refuses = write -> write instanceof Write.Attach;

        assertThat(replace("web: eth1 80 tcp -> 10.0.0.1:8080")).isCompletedExceptionally();

        assertThat(rig.dataplane.takeWrites()).isNotEmpty().doesNotContain(new Write.Detach("eth0"));
        assertThat(rig.dataplane.hooks).containsOnlyKeys("eth0");
    }

    @Test
    void rolling_back_a_reload_does_not_undo_other_commands_of_the_same_batch() {
        rig.dataplane.refuses = write -> write instanceof Write.Attach;
        CompletableFuture<Snapshot> first =
                rig.engine.submit(new AddProxy(ProxyText.proxy("a: eth0 82 -> 10.0.0.5:1")));
        CompletableFuture<Snapshot> replaced = rig.engine.submit(replacing(WEB, DNS, API));
        CompletableFuture<Snapshot> last = rig.engine.submit(new AddProxy(ProxyText.proxy("b: eth0 83 -> 10.0.0.6:1")));

        rig.engine.runOnce(rig.now);

        assertThat(replaced).isCompletedExceptionally();
        assertThat(first).isCompleted();
        assertThat(last).isCompletedWithValueMatching(Snapshot::synchronised);
        assertThat(rig.engine.snapshot().proxies())
                .extracting(status -> status.proxy().name())
                .containsExactly("web", "dns", "a", "b");
    }

    @Test
    void drains_and_health_overrides_survive_a_reload_unless_it_removes_their_target() {
        drain();
        rig.dataplane.emptyGroups = true;
        rig.submit(new Event.ForceHealth("dns", Endpoint.parse("10.0.0.3:53"), Optional.of(false)));

        replace("web: eth0 80 tcp -> 10.0.0.1:8080*20 10.0.0.2:8080*80");

        Conditions conditions = rig.engine.snapshot().conditions();
        assertThat(conditions.isDrained(DRAINED)).isTrue();
        assertThat(conditions.forced()).isEmpty(); // the reload removed the proxy "dns" and its health override
        assertThat(rig.engine.snapshot().proxy("web").orElseThrow().targets())
                .extracting(Snapshot.TargetStatus::weight)
                .containsExactly(100, 0);
    }

    private CompletableFuture<Snapshot> replace(String... proxies) {
        return rig.submit(replacing(proxies));
    }

    private static Replace replacing(String... proxies) {
        List<Proxy> all = Arrays.stream(proxies).map(ProxyText::proxy).toList();
        return new Replace(new Desired(all, Settings.DEFAULT));
    }
}
