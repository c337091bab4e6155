package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.HeapNeed.AddressRoom;
import io.weir.model.IpAddress;
import io.weir.probe.NameResolver.Answer;
import io.weir.probe.NameResolver.Result;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the periodic DNS lookups of host names, with a simulated clock and a fake resolver. */
class NameWatchTest {

    private static final long SECOND = 1_000_000_000;
    private static final Duration REFRESH = Duration.ofSeconds(30);
    private static final Result TIMEOUT = Result.failed("no DNS server answered in time");
    private static final Result NO_NAME = Result.notFound("no such name");
    private static final Result NO_V6 = Result.notFound("the name has no IPv6 address");

    private final FakeResolver resolver = new FakeResolver();

    private static final class FakeResolver implements NameResolver {

        private final Map<String, Answer> answers = new HashMap<>();
        private final List<CompletableFuture<Answer>> pending = new ArrayList<>();
        private final List<String> reported = new ArrayList<>();
        private final List<Long> lookupTimes = new ArrayList<>();
        private boolean delaysAnswers;
        private long nowNanos = 100 * SECOND;

        @Override
        public CompletableFuture<Answer> resolve(String host) {
            lookupTimes.add(nowNanos);
            CompletableFuture<Answer> future = new CompletableFuture<>();
            if (delaysAnswers) {
                pending.add(future);
            } else {
                future.complete(answers.getOrDefault(host, new Answer(NO_NAME, NO_NAME)));
            }
            return future;
        }

        private void report(NameStatus status) {
            if (status.lastError().isEmpty()) {
                resolved(status);
            } else {
                failed(status);
            }
        }

        private void resolved(NameStatus status) {
            reported.add("resolved " + status.host() + " " + status.addresses());
        }

        private void failed(NameStatus status) {
            reported.add("failed " + status.host() + " " + status.addresses() + " " + status.consecutiveFailures() + " "
                    + status.lastError().orElseThrow());
        }

        NameWatch newWatch(Optional<Path> file) {
            return new NameWatch(
                    this::report,
                    this,
                    file,
                    () -> nowNanos,
                    () -> Instant.ofEpochSecond(nowNanos / SECOND),
                    new Random(5));
        }

        void advance(NameWatch watch, long seconds) {
            for (long end = nowNanos + seconds * SECOND; nowNanos < end; nowNanos += SECOND / 10) {
                synchronized (watch) {
                    watch.runner.runOnce();
                }
            }
        }
    }

    private static Result found(String... addresses) {
        return new Result(List.of(addresses).stream().map(IpAddress::parse).toList(), List.of(), "", false);
    }

    private NameWatch startWatching(String host, Result v4, Result v6) {
        resolver.answers.put(host, new Answer(v4, v6));
        NameWatch watch = resolver.newWatch(Optional.empty());
        watch.setNames(Map.of(host, REFRESH));
        return watch;
    }

    /** Looks the name up again at once, and returns the reported status. */
    private String resolveAgain(NameWatch watch, String host, Result v4, Result v6) {
        resolver.answers.put(host, new Answer(v4, v6));
        watch.resolveNow(host).orElseThrow();
        return resolver.reported.getLast();
    }

    @Test
    void a_new_host_name_is_resolved_at_once_to_both_ipv4_and_ipv6_addresses() {
        NameWatch watch = startWatching("web", found("10.0.0.2", "10.0.0.1"), found("2001:db8::1"));
        assertThat(resolver.reported).containsExactly("resolved web [10.0.0.1, 10.0.0.2, 2001:db8::1]");
        assertThat(watch.firstLookup("web").orElseThrow().toCompletableFuture()).isCompleted();
        assertThat(watch.statuses().get("web").lastSuccess()).contains(Instant.ofEpochSecond(100));
        assertThat(watch.firstLookup("other")).isEmpty();
        assertThat(watch.resolveNow("other")).isEmpty();
    }

    @Test
    void a_name_is_refreshed_at_its_interval_with_ten_percent_jitter() {
        NameWatch watch = startWatching("web", found("10.0.0.1"), NO_V6);
        resolver.advance(watch, 3000);
        List<Long> lookupTimes = resolver.lookupTimes.subList(3, resolver.lookupTimes.size());
        for (int i = 1; i < lookupTimes.size(); i++) {
            assertThat(lookupTimes.get(i) - lookupTimes.get(i - 1)).isBetween(269 * SECOND / 10, 331 * SECOND / 10);
        }
        assertThat(lookupTimes).hasSizeBetween(96, 101);
    }

    @Test
    void a_failed_dns_lookup_is_counted_and_keeps_the_known_addresses() {
        NameWatch watch = startWatching("web", found("10.0.0.1"), NO_V6);
        assertThat(resolveAgain(watch, "web", TIMEOUT, TIMEOUT))
                .isEqualTo("failed web [10.0.0.1] 1 no DNS server answered in time");
        assertThat(resolveAgain(watch, "web", NO_NAME, NO_NAME)).isEqualTo("failed web [10.0.0.1] 2 no such name");
        assertThat(resolveAgain(watch, "web", Result.notFound("the name has no IPv4 address"), NO_V6))
                .isEqualTo("failed web [10.0.0.1] 3 the name has no address");
        assertThat(resolveAgain(watch, "web", NO_NAME, TIMEOUT))
                .isEqualTo("failed web [10.0.0.1] 4 no DNS server answered in time");
        assertThat(resolveAgain(watch, "web", found("10.0.0.9"), NO_V6)).isEqualTo("resolved web [10.0.0.9]");
        assertThat(watch.statuses().get("web").consecutiveFailures()).isZero();
    }

    @Test
    void ipv6_addresses_are_kept_after_a_dns_timeout_but_not_after_an_empty_answer() {
        NameWatch watch = startWatching("web", found("10.0.0.1"), found("2001:db8::1"));
        assertThat(resolveAgain(watch, "web", found("10.0.0.2"), TIMEOUT))
                .isEqualTo("resolved web [10.0.0.2, 2001:db8::1]");
        assertThat(resolveAgain(watch, "web", found("10.0.0.2"), NO_V6)).isEqualTo("resolved web [10.0.0.2]");
    }

    @Test
    void unusable_addresses_in_a_dns_answer_are_reported_and_the_others_are_used() {
        Result partlyUsable =
                NameResolver.of(List.of(IpAddress.parse("fe80::2"), IpAddress.parse("2001:db8::1")), "none");
        NameWatch watch = startWatching("web", Result.notFound("the name has no IPv4 address"), partlyUsable);
        assertThat(resolver.reported).containsExactly("resolved web [2001:db8::1]");
        assertThat(watch.statuses().get("web").refused())
                .singleElement()
                .asString()
                .contains("fe80::2%INTERFACE");
        assertThat(resolveAgain(watch, "web", NO_NAME, NameResolver.of(List.of(IpAddress.parse("fe80::2")), "none")))
                .startsWith("failed web [2001:db8::1] 1 fe80::2: a link-local address needs an interface");
    }

    @Test
    void cached_addresses_are_used_if_dns_fails_at_startup(@TempDir Path directory) {
        Optional<Path> file = Optional.of(directory.resolve("names"));
        resolver.answers.put("web", new Answer(found("10.0.0.1", "10.0.0.2"), NO_V6));
        try (NameWatch first = resolver.newWatch(file)) {
            first.setNames(Map.of("web", REFRESH));
        }
        resolver.answers.put("web", new Answer(TIMEOUT, TIMEOUT));
        try (NameWatch second = resolver.newWatch(file)) {
            second.setNames(Map.of("web", REFRESH, "new", REFRESH));
            assertThat(second.statuses().get("web").isUnresolved()).isFalse();
            assertThat(second.statuses().get("web").addresses()).hasSize(2);
            assertThat(second.statuses().get("web").lastSuccess()).isEmpty();
            assertThat(second.statuses().get("new").isUnresolved()).isTrue();
        }
        assertThat(resolver.reported).contains("failed web [10.0.0.1, 10.0.0.2] 1 no DNS server answered in time");
    }

    @Test
    void removed_addresses_survive_a_restart_but_are_not_used(@TempDir Path directory) {
        Path file = cacheWithRemovedAddresses(directory);
        for (Answer answer : List.of(new Answer(TIMEOUT, TIMEOUT), new Answer(found("10.0.0.1"), NO_V6))) {
            try (NameWatch watch = startWithCache(file, answer)) {
                NameStatus status = watch.statuses().get("web");
                assertThat(status.addresses()).hasToString("[10.0.0.1]");
                assertThat(status.former()).hasToString("[10.0.0.2, 2001:db8::1]");
            }
        }
    }

    @Test
    void removed_addresses_expire_from_the_cache_file_after_a_restart(@TempDir Path directory) {
        Path file = cacheWithRemovedAddresses(directory);
        try (NameWatch watch = startWithCache(file, new Answer(TIMEOUT, TIMEOUT))) {
            for (int misses = 1; misses <= NamedAddresses.MAX_MISSES; misses++) {
                assertThat(watch.statuses().get("web").former()).hasSize(2);
                resolveAgain(watch, "web", found("10.0.0.1"), NO_V6);
            }
            assertThat(watch.statuses().get("web").former()).isEmpty();
        }
        assertThat(file).hasContent("web 10.0.0.1");
    }

    private Path cacheWithRemovedAddresses(Path directory) {
        Path file = directory.resolve("names");
        try (NameWatch watch = startWithCache(file, new Answer(found("10.0.0.2"), found("2001:db8::1")))) {
            resolveAgain(watch, "web", found("10.0.0.1"), NO_V6);
        }
        return file;
    }

    private NameWatch startWithCache(Path file, Answer firstAnswer) {
        resolver.answers.put("web", firstAnswer);
        NameWatch watch = resolver.newWatch(Optional.of(file));
        watch.setNames(Map.of("web", REFRESH));
        return watch;
    }

    @Test
    void a_manual_lookup_reuses_a_running_lookup_of_the_same_name() {
        resolver.delaysAnswers = true;
        NameWatch watch = resolver.newWatch(Optional.empty());
        watch.setNames(Map.of("web", REFRESH));
        resolver.advance(watch, 100);
        CompletableFuture<NameStatus> joined =
                watch.resolveNow("web").orElseThrow().toCompletableFuture();
        assertThat(resolver.pending).hasSize(1);
        assertThat(joined).isNotDone();
        resolver.pending.getFirst().complete(new Answer(found("10.0.0.1"), NO_V6));
        assertThat(joined)
                .isCompletedWithValueMatching(status -> status.addresses().size() == 1);
    }

    @Test
    void a_dns_result_is_discarded_if_the_host_name_is_no_longer_watched() {
        resolver.delaysAnswers = true;
        NameWatch watch = resolver.newWatch(Optional.empty());
        watch.setNames(Map.of("gone", REFRESH, "web", REFRESH));
        watch.setNames(Map.of("web", REFRESH));
        watch.close();
        resolver.pending.forEach(lookup -> lookup.complete(new Answer(found("10.0.0.1"), NO_V6)));
        assertThat(resolver.reported).isEmpty();
        assertThat(watch.resolveNow("web")).isEmpty();
    }

    @Test
    void a_dns_answer_is_refused_if_it_exceeds_the_heap_budget() {
        NameWatch watch = startWatching("web", found("10.0.0.1"), NO_V6);
        resolver.answers.put("db", new Answer(found("10.0.1.1", "10.0.1.2"), NO_V6));
        watch.setHeapBudget(new AddressRoom(2_000, Map.of("web", 1_000L, "db", 1_000L)));
        watch.setNames(Map.of("web", REFRESH, "db", REFRESH));
        Result threeAddresses = found("10.0.0.1", "10.0.0.2", "10.0.0.3");

        assertThat(resolveAgain(watch, "web", threeAddresses, NO_V6))
                .startsWith("failed web [10.0.0.1] 1 the resolved target addresses need about 1 MiB more");
        watch.setNames(Map.of("web", REFRESH));
        assertThat(resolveAgain(watch, "web", threeAddresses, NO_V6))
                .isEqualTo("resolved web [10.0.0.1, 10.0.0.2, 10.0.0.3]");
    }
}
