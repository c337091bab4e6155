package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.engine.DataplaneException;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.AddProxy;
import io.weir.engine.facts.Event.RemoveProxy;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.model.Cidr;
import io.weir.model.Settings;
import io.weir.model.SourceRoute;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EngineTest {

    private static final String WEB = "web: eth0 80 tcp -> 10.0.0.1:8080*50 10.0.0.2:8080*50";

    private final EngineFixture fixture = new EngineFixture();

    @Test
    void no_bpf_map_is_written_before_the_interfaces_are_known() {
        CompletableFuture<Snapshot> result = fixture.apply(WEB);
        fixture.advance(60_000);

        assertThat(result).isNotDone();
        assertThat(fixture.dataplane.writes).isEmpty();

        fixture.setLinks("eth0=2");

        assertThat(result).isCompletedWithValueMatching(Snapshot::synchronised);
    }

    @Test
    void no_bpf_map_is_written_before_the_first_configuration() {
        fixture.setLinks("eth0=2");
        fixture.apply(WEB);
        fixture.dataplane.takeWrites();

        fixture.restart();
        fixture.setLinks("eth0=2");
        fixture.advance(600_000);

        assertThat(fixture.dataplane.writes).isEmpty();
        assertThat(fixture.submit(new RemoveProxy("web")))
                .isCompletedExceptionally()
                .failsWithin(0, TimeUnit.SECONDS)
                .withThrowableOfType(java.util.concurrent.ExecutionException.class)
                .withMessageContaining("no configuration");
    }

    @Test
    void a_full_engine_queue_refuses_commands_but_accepts_interface_updates() {
        List<CompletableFuture<Snapshot>> results = new ArrayList<>();
        for (int i = 0; i <= Mailbox.CAPACITY; i++) {
            results.add(fixture.engine.submit(new RemoveProxy("nobody")));
        }
        fixture.engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));

        assertThat(results.removeLast().exceptionNow())
                .isInstanceOfSatisfying(
                        RefusedException.class,
                        refused -> assertThat(refused.reason()).isEqualTo(Reason.BUSY));
        assertThat(results).noneMatch(CompletableFuture::isDone);

        while (fixture.engine.runOnce(fixture.nowMs) > 0) {
            // Each iteration processes one batch of commands, so loop until the queue is empty.
        }
        assertThat(results).allMatch(CompletableFuture::isCompletedExceptionally);
    }

    @Test
    void an_invalid_command_does_not_affect_the_other_commands_in_its_batch() {
        fixture.setLinks("eth0=2");
        fixture.apply();
        CompletableFuture<Snapshot> first = fixture.engine.submit(new AddProxy(ProxyText.proxy(WEB)));
        CompletableFuture<Snapshot> duplicate = fixture.engine.submit(new AddProxy(ProxyText.proxy(WEB)));
        CompletableFuture<Snapshot> other =
                fixture.engine.submit(new AddProxy(ProxyText.proxy("dns: eth0 53 udp -> 10.0.0.3:53")));

        fixture.engine.runOnce(fixture.nowMs);

        assertThat(first)
                .isCompletedWithValueMatching(snapshot -> snapshot.proxies().size() == 2);
        assertThat(other)
                .isCompletedWithValueMatching(snapshot -> snapshot.proxies().size() == 2);
        assertThat(duplicate.exceptionNow()).hasMessage("proxy 'web' already exists");
    }

    @Test
    void a_command_that_would_overflow_a_bpf_map_is_refused_without_affecting_other_commands() {
        fixture.setLinks("eth0=2");
        fixture.apply();
        CompletableFuture<Snapshot> small = fixture.engine.submit(new AddProxy(ProxyText.proxy(WEB)));
        CompletableFuture<Snapshot> large = fixture.engine.submit(new AddProxy(oversizedProxy()));
        CompletableFuture<Snapshot> after =
                fixture.engine.submit(new AddProxy(ProxyText.proxy("dns: eth0 53 udp -> 10.0.0.3:53")));

        fixture.engine.runOnce(fixture.nowMs);

        assertThat(small).isCompleted();
        assertThat(after).isCompleted();
        assertThat(large.exceptionNow())
                .isInstanceOfSatisfying(
                        RefusedException.class,
                        refused -> assertThat(refused.reason()).isEqualTo(Reason.NO_ROOM));
        assertThat(fixture.engine.snapshot().refusals()).isEqualTo(1);
        assertThat(fixture.engine.snapshot().synchronised()).isTrue();
    }

    /** The refusal tells the caller how long to wait until space is free again. */
    @Test
    void a_reload_that_finds_the_bpf_maps_temporarily_full_can_be_retried() {
        fixture.setLinks("eth0=2");
        for (int weight = 11; weight <= 13; weight++) {
            assertThat(fixture.apply(manyProxies(weight))).isCompleted();
        }

        fixture.advance(500);

        assertThat(fixture.apply(manyProxies(14)).exceptionNow())
                .isInstanceOfSatisfying(
                        RefusedException.class,
                        refused -> assertThat(refused.retryAfterMs()).isEqualTo(1_500));
        assertThat(fixture.engine.snapshot().proxies())
                .hasSize(1_600)
                .allMatch(status -> status.targets().getFirst().target().weight() == 13);

        fixture.advance(1_500);

        assertThat(fixture.apply(manyProxies(14))).isCompleted();
    }

    private static String[] manyProxies(int weight) {
        return IntStream.range(1_000, 2_600)
                .mapToObj(port -> "p%1$d: eth0 %1$d tcp -> 10.0.0.1:%1$d*%2$d 10.0.0.2:%1$d*10".formatted(port, weight))
                .toArray(String[]::new);
    }

    /** Returns a proxy with 17 routes of 1,024 distinct targets each, which exceeds the size of the target map. */
    private static io.weir.model.Proxy oversizedProxy() {
        StringBuilder text = new StringBuilder("large: eth0 8000 tcp -> 10.1.0.1:80");
        for (int route = 0; route < 17; route++) {
            text.append("; 192.168.").append(route).append(".0/24 ->");
            for (int target = 0; target < 1024; target++) {
                text.append(" 10.")
                        .append(2 + route)
                        .append('.')
                        .append(target / 250)
                        .append('.')
                        .append(1 + target % 250)
                        .append(":80*1");
            }
        }
        return ProxyText.proxy(text.toString());
    }

    @Test
    void new_maglev_tables_get_fewer_slots_once_their_bpf_map_is_half_full() {
        fixture.setLinks("eth0=2");
        String[] proxies = new String[520];
        for (int i = 0; i < proxies.length; i++) {
            proxies[i] = "p" + i + ": eth0 " + (1000 + i) + " tcp -> 10.0." + i / 250 + "." + (1 + i % 250)
                    + ":80*50 10.1.0.1:80*50";
        }

        assertThat(fixture.apply(proxies)).isCompletedWithValueMatching(Snapshot::synchronised);

        assertThat(fixture.dataplane.groups.values())
                .extracting(Image.Slice::size)
                .containsOnly(4099, 1021)
                .filteredOn(size -> size == 1021)
                .hasSize(520 - 511);
    }

    @Test
    void a_failed_write_is_retried_with_exponential_backoff() {
        fixture.setLinks("eth0=2");
        List<Long> attemptTimesMs = new ArrayList<>();
        fixture.dataplane.failsWrite = write -> attemptTimesMs.add(fixture.nowMs);
        CompletableFuture<Snapshot> result = fixture.apply(WEB);
        for (int i = 0; i < 600; i++) {
            fixture.advance(100);
        }

        assertThat(result.exceptionNow()).isInstanceOf(DataplaneException.class);
        List<Long> delaysMs = new ArrayList<>();
        for (int i = 1; i < attemptTimesMs.size(); i++) {
            delaysMs.add(attemptTimesMs.get(i) - attemptTimesMs.get(i - 1));
        }
        assertThat(delaysMs).startsWith(100L, 200L, 400L, 800L, 1600L, 3200L, 6400L, 10_000L, 10_000L);
        assertThat(fixture.engine.snapshot().lastError()).isPresent();

        fixture.dataplane.failsWrite = write -> false;
        fixture.advance(10_000);

        assertThat(fixture.engine.snapshot().synchronised()).isTrue();
        assertThat(fixture.engine.snapshot().lastError()).isEmpty();
    }

    @Test
    void removing_a_proxy_cleans_up_after_a_partly_failed_attach() {
        fixture.setLinks("eth0=2 eth1=3");
        fixture.apply(WEB);
        fixture.dataplane.failsAfterWrite = write -> write instanceof Write.Attach;
        fixture.submit(new AddProxy(ProxyText.proxy("other: eth1 81 tcp -> 10.0.0.3:80")));
        assertThat(fixture.dataplane.hooks).containsKey("eth1");

        assertThat(fixture.submit(new RemoveProxy("other"))).isCompletedWithValueMatching(Snapshot::synchronised);

        assertThat(fixture.dataplane.hooks).containsOnlyKeys("eth0");
    }

    @Test
    void commands_fail_while_the_data_path_cannot_be_read() {
        fixture.dataplane.unreadable = true;
        fixture.setLinks("eth0=2");

        assertThat(fixture.apply(WEB).exceptionNow()).isInstanceOf(DataplaneException.class);

        fixture.dataplane.unreadable = false;
        assertThat(fixture.apply(WEB)).isCompletedWithValueMatching(Snapshot::synchronised);
    }

    @Test
    void the_event_loop_continues_after_an_internal_error() {
        fixture.setLinks("eth0=2");
        fixture.dataplane.afterWrite = () -> {
            throw new IllegalStateException("a mistake");
        };

        assertThat(fixture.apply(WEB).exceptionNow()).hasMessage("a mistake");

        fixture.dataplane.afterWrite = () -> {};
        fixture.advance(1_000);
        assertThat(fixture.submit(new RemoveProxy("web"))).isCompletedWithValueMatching(Snapshot::synchronised);
    }

    @Test
    void queued_dns_results_and_interface_changes_are_applied_in_one_iteration() {
        fixture.apply("web: eth0 80 tcp -> 10.0.0.1:80; a.example -> 10.0.0.2:80; b.example -> 10.0.0.2:80");
        fixture.engine.report(dnsResult("a.example", "192.0.2.1"));
        fixture.engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
        fixture.engine.report(dnsResult("b.example", "192.0.2.2"));
        fixture.engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(7))));
        fixture.engine.runOnce(fixture.nowMs);

        assertThat(fixture.dataplane.routes).hasSize(2);
        assertThat(fixture.dataplane.hooks.get("eth0").interfaceIndex()).isEqualTo(7);
    }

    private static Event.NamesResolved dnsResult(String name, String address) {
        return new Event.NamesResolved(Map.of(name, List.of(io.weir.model.IpAddress.parse(address))));
    }

    @Test
    void an_idle_iteration_of_the_event_loop_publishes_no_new_status_snapshot() {
        fixture.setLinks("eth0=2");
        fixture.apply(WEB);
        Snapshot before = fixture.engine.snapshot();

        fixture.advance(1_000);

        assertThat(fixture.engine.snapshot()).isSameAs(before);
    }

    @Test
    void statistics_can_be_enabled_at_runtime() {
        fixture.setLinks("eth0=2");
        fixture.apply(Settings.DEFAULT, WEB);

        fixture.submit(new Event.EnableStatistics(true));

        assertThat(fixture.dataplane.parameters.events()).isTrue();
        assertThat(fixture.dataplane.parameters.totals()).isTrue();
    }

    @Test
    void a_closed_engine_refuses_queued_and_new_commands() throws Exception {
        CompletableFuture<Snapshot> queued = fixture.engine.submit(new RemoveProxy("web"));
        fixture.engine.start().close();

        assertThatThrownBy(() -> queued.get(10, TimeUnit.SECONDS)).hasCauseInstanceOf(RefusedException.class);
        assertThatThrownBy(() -> fixture.engine.submit(new RemoveProxy("web")).get(10, TimeUnit.SECONDS))
                .hasCauseInstanceOf(RefusedException.class)
                .hasMessageContaining("closed");
    }

    @Test
    void removing_one_route_does_not_recompute_the_other_routes() {
        fixture.setLinks("eth0=2");
        fixture.apply(WEB + "; 10.1.0.0/16 -> 10.0.0.3:80; 10.2.0.0/16 -> 10.0.0.4:80; 10.3.0.0/16 -> 10.0.0.5:80");
        Snapshot.ProxyStatus before = fixture.engine.snapshot().proxy("web").orElseThrow();
        fixture.dataplane.takeWrites();

        SourceRoute.Source second = new SourceRoute.Source.Prefix(Cidr.parse("10.2.0.0/16"));
        fixture.submit(new Event.RemoveRoute("web", second));

        Snapshot.ProxyStatus after = fixture.engine.snapshot().proxy("web").orElseThrow();
        assertThat(fixture.dataplane.takeWrites())
                .extracting(WriteText::of)
                .containsExactly("route proxy 1 10.2.0.0/16 removed", "group 3 V4 removed");
        assertThat(after.targets()).isSameAs(before.targets());
        assertThat(after.routes()).hasSize(2);
        assertThat(after.routes().get(0)).isSameAs(before.routes().get(0));
        assertThat(after.routes().get(1)).isSameAs(before.routes().get(2));
    }
}
