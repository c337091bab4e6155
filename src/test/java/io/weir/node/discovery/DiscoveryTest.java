// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.engine.facts.Listing;
import io.weir.lab.Await;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Outage;
import io.weir.model.TargetSource;
import io.weir.probe.NameResolver;
import io.weir.probe.NameStatus;
import io.weir.probe.ServiceAnswer;
import io.weir.probe.ServiceAnswer.Service;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the discovery of targets from files and from SRV records. The files are real, and DNS is simulated. */
class DiscoveryTest {

    private static final String SRV = "srv:_a._tcp.test";

    @TempDir
    private Path directory;

    private final Dns dns = new Dns();
    private final AtomicLong clock = new AtomicLong();
    private final Map<String, NameStatus> lookups = new HashMap<>();

    private static final class Dns implements NameResolver {
        final Map<String, String> hosts = new ConcurrentHashMap<>();
        volatile ServiceAnswer answer = new ServiceAnswer.Failed("down");

        @Override
        public CompletableFuture<Answer> resolve(String host) {
            Result v4 = Optional.ofNullable(hosts.get(host))
                    .map(address -> NameResolver.of(List.of(IpAddress.parse(address)), ""))
                    .orElse(Result.failed("down"));
            return CompletableFuture.completedFuture(new Answer(v4, Result.nothing("none")));
        }

        @Override
        public CompletableFuture<ServiceAnswer> services(String name) {
            return CompletableFuture.completedFuture(answer);
        }

        /** Sets the SRV answer. Each comma-separated record is {@code PRIORITY WEIGHT PORT HOST [ADDRESS...]}. */
        void serve(String records) {
            answer = new ServiceAnswer.Found(Stream.of(records.split(", "))
                    .map(record -> List.of(record.split(" ")))
                    .map(words -> new Service(
                            words.get(3),
                            Integer.parseInt(words.get(2)),
                            Integer.parseInt(words.get(0)),
                            Integer.parseInt(words.get(1)),
                            words.stream().skip(4).map(IpAddress::parse).toList()))
                    .toList());
        }
    }

    private Discovery discovery() {
        return new Discovery(
                _ -> {},
                dns,
                Optional.of(directory.resolve("weir.edn")),
                directory.resolve("stored"),
                clock::get,
                Discovery.fileReader());
    }

    private static Map<String, String> start(Discovery discovery, String target) {
        return discovery.start(
                ConfigFile.parse("{:proxies [{:name \"web\" :listen {:port 80} :default-target " + target + "}]}", ""));
    }

    private static Map<String, String> startSrv(Discovery discovery) {
        return start(discovery, "{:srv \"_a._tcp.test\"}");
    }

    private static String text(Listing listing) {
        return listing.members().stream()
                .map(member -> member.endpoint() + "=" + member.weight() + "/" + member.tier())
                .collect(Collectors.joining(" "));
    }

    /** Each row has SRV records, and then the expected targets as {@code ENDPOINT=WEIGHT/TIER}. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            20 1 80 a. 10.0.0.1, 5 2 80 b. 10.0.0.2, 7 3 80 c. 10.0.0.3 | 10.0.0.2:80=2/0 10.0.0.3:80=3/1 10.0.0.1:80=1/2
            1 0 80 a. 10.0.0.1, 1 0 81 a. 10.0.0.1                      | 10.0.0.1:80=100/0 10.0.0.1:81=100/0
            1 0 80 a. 10.0.0.1, 1 1 81 a. 10.0.0.1, 1 2 82 a. 10.0.0.1  | 10.0.0.1:80=1/0 10.0.0.1:81=50/0 10.0.0.1:82=100/0
            1 0 80 a. 10.0.0.1, 1 65535 81 a. 10.0.0.1                  | 10.0.0.1:80=1/0 10.0.0.1:81=65535/0
            2 9 80 a. 10.0.0.1, 1 3 80 b. 10.0.0.1, 1 4 80 c. 10.0.0.1  | 10.0.0.1:80=4/0
            1 5 80 a. 10.0.0.1 2001:db8::1, 1 6 80 known.               | 10.0.0.1:80=5/0 10.0.0.9:80=6/0 [2001:db8::1]:80=5/0
            1 5 80 a. 10.0.0.1, 1 6 80 unknown.                         | 10.0.0.1:80=5/0
            """)
    void srv_records_become_targets(String records, String expected) {
        dns.hosts.put("known.", "10.0.0.9");
        dns.serve(records);
        try (Discovery discovery = discovery()) {
            assertThat(startSrv(discovery)).isEmpty();
            assertThat(text(discovery.listings().get(SRV))).isEqualTo(expected);
        }
    }

    @Test
    void an_srv_target_keeps_its_known_addresses_while_its_host_name_cannot_be_resolved() {
        dns.serve("1 5 80 a. 10.0.0.1 2001:db8::1, 1 5 80 b. 10.0.0.2");
        try (Discovery discovery = discovery()) {
            startSrv(discovery);

            dns.serve("1 7 80 a. 10.0.0.1, 1 7 80 b.");
            clock.addAndGet(30_000);
            Await.until("the lookups have failed", () -> !discovery.outages().isEmpty());
            discovery.poll(); // waits until the background poll has published its result

            assertThat(text(discovery.listings().get(SRV)))
                    .isEqualTo("10.0.0.1:80=7/0 10.0.0.2:80=7/0 [2001:db8::1]:80=7/0");
        }
    }

    @Test
    void an_srv_answer_with_too_many_targets_is_reported_and_ignored() {
        dns.serve("1 5 80 a. 10.0.0.1");
        try (Discovery discovery = discovery()) {
            startSrv(discovery);

            dns.serve(IntStream.rangeClosed(1, 1025)
                    .mapToObj(port -> "1 5 " + port + " a. 10.0.0.2")
                    .collect(Collectors.joining(", ")));
            clock.addAndGet(30_000);
            discovery.poll();

            assertThat(discovery.outages()).extracting(Outage::subject).containsExactly(SRV);
            assertThat(text(discovery.listings().get(SRV))).isEqualTo("10.0.0.1:80=5/0");
        }
    }

    @Test
    void a_restart_without_dns_uses_the_cached_targets_unless_the_cache_file_is_truncated() throws IOException {
        dns.serve("1 5 80 a. 10.0.0.1, 2 6 81 b. 2001:db8::1");
        Map<String, Listing> before;
        try (Discovery discovery = discovery()) {
            startSrv(discovery);
            before = discovery.listings();
        }
        Path stored = directory.resolve("stored");
        assertThat(stored).hasContent("""
                weir-discovered 1
                source srv:_a._tcp.test
                10.0.0.1:80 5 0 a.
                [2001:db8::1]:81 6 1 b.
                end
                """);
        dns.answer = new ServiceAnswer.Failed("down");
        try (Discovery discovery = discovery()) {
            assertThat(startSrv(discovery)).isEmpty();
            assertThat(discovery.listings()).isEqualTo(before);
            assertThat(discovery.outages()).extracting(Outage::kind).containsExactly(Outage.Kind.DISCOVERY_FAILED);
        }
        Files.writeString(stored, Files.readString(stored).replace("end\n", ""));
        try (Discovery discovery = discovery()) {
            assertThat(startSrv(discovery)).containsOnlyKeys(SRV);
        }
    }

    @Test
    void a_target_file_created_after_startup_is_read_and_resolved() throws IOException {
        dns.hosts.put("db.test", "10.0.0.9");
        try (Discovery discovery = discovery()) {
            assertThat(start(discovery, "{:file \"web\"}")).containsOnlyKeys("file:web");
            assertThat(discovery.outages()).hasSize(1);

            replace("db.test:5432\n");
            Await.until("the file is read", () -> discovery.listings().containsKey("file:web"));

            assertThat(text(discovery.listings().get("file:web"))).isEqualTo("10.0.0.9:5432=100/0");
            assertThat(discovery.outages()).isEmpty();
        }
    }

    /** Also checks that the hung file system is reported as a problem, and does not delay shutdown. */
    @Test
    void a_hung_file_system_does_not_delay_srv_lookups() throws IOException {
        replace("10.0.0.9:80\n");
        dns.serve("1 5 80 a. 10.0.0.1");
        AtomicBoolean isBlocked = new AtomicBoolean();
        Queue<Runnable> blocked = new ConcurrentLinkedQueue<>();
        Executor reader = read -> {
            if (isBlocked.get()) {
                blocked.add(read);
            } else {
                read.run();
            }
        };
        try (Discovery discovery = new Discovery(
                _ -> {},
                dns,
                Optional.of(directory.resolve("weir.edn")),
                directory.resolve("stored"),
                clock::get,
                reader)) {
            assertThat(start(discovery, "[{:file \"web\"} {:srv \"_a._tcp.test\"}]"))
                    .isEmpty();
            isBlocked.set(true);
            Await.until("a read blocks", () -> !blocked.isEmpty());

            dns.serve("1 5 80 b. 10.0.0.2");
            clock.addAndGet(30_000);
            discovery.poll();

            assertThat(text(discovery.listings().get(SRV))).isEqualTo("10.0.0.2:80=5/0");
            assertThat(text(discovery.listings().get("file:web"))).isEqualTo("10.0.0.9:80=100/0");
            assertThat(discovery.outages())
                    .singleElement()
                    .extracting(Outage::text)
                    .asString()
                    .contains("does not respond");
            assertThat(discovery.load(List.of("file:web"))).as("a reload").isEmpty();
            assertThat(blocked).as("no further read begins").hasSize(1);

            blocked.remove().run();
            discovery.poll();
            assertThat(discovery.outages()).isEmpty();
        }
    }

    private WatchedSource watchedFile() {
        WatchedSource source = new WatchedSource(
                TargetSource.file(directory.resolve("web")),
                Duration.ofSeconds(30),
                Optional.empty(),
                Optional.empty(),
                Runnable::run,
                dns);
        source.beginReading(0, true);
        poll(source);
        return source;
    }

    private String poll(WatchedSource source) {
        source.beginReading(clock.addAndGet(200), false);
        source.finishReading();
        source.resolve(host -> Optional.ofNullable(lookups.get(host)), _ -> Optional.empty(), clock.get());
        return text(source.listing().orElseThrow());
    }

    private void replace(String text) throws IOException {
        Path next = Files.writeString(directory.resolve("next"), text);
        Files.move(next, directory.resolve("web"), StandardCopyOption.ATOMIC_MOVE);
    }

    @Test
    void a_target_file_is_not_loaded_while_it_is_still_being_written() throws IOException {
        replace("10.0.0.9:80\n");
        WatchedSource source = watchedFile();

        for (String part : List.of("", "10.0.0.1:80\n", "10.0.0.1:80\n10.0.0.2:80\n")) {
            Files.writeString(directory.resolve("web"), part);
            assertThat(poll(source)).isEqualTo("10.0.0.9:80=100/0");
            assertThat(source.problem(clock.get())).isEmpty();
        }
        assertThat(poll(source)).isEqualTo("10.0.0.1:80=100/0 10.0.0.2:80=100/0");
    }

    @Test
    void a_target_file_that_never_stops_changing_is_reported_as_a_problem() throws IOException {
        replace("10.0.0.9:80\n");
        WatchedSource source = watchedFile();

        for (int i = 1; i <= PolledFile.MAX_UNSETTLED; i++) {
            Files.writeString(directory.resolve("web"), "10.0.0.1:80\n" + "#".repeat(i));
            assertThat(poll(source)).isEqualTo("10.0.0.9:80=100/0");
        }
        assertThat(source.problem(clock.get()).orElseThrow()).contains("written continuously");

        assertThat(poll(source)).isEqualTo("10.0.0.1:80=100/0");
        assertThat(source.problem(clock.get())).isEmpty();
    }

    @Test
    void a_reload_rereads_the_target_file_even_during_a_periodic_poll() throws IOException {
        replace("10.0.0.9:80\n");
        WatchedSource source = watchedFile();

        replace("10.0.0.10:80\n");
        source.beginReading(clock.get(), false);
        source.beginReading(clock.get(), true);
        source.finishReading();
        source.resolve(_ -> Optional.empty(), _ -> Optional.empty(), clock.get());

        assertThat(text(source.listing().orElseThrow())).isEqualTo("10.0.0.10:80=100/0");
    }

    private void lookedUp(String host, String... addresses) {
        lookups.put(
                host,
                new NameStatus(
                        host,
                        Stream.of(addresses).map(IpAddress::parse).toList(),
                        Optional.empty(),
                        0,
                        Optional.empty()));
    }

    /**
     * A changed target file is applied as soon as its new host names are resolved. If DNS takes more than one second,
     * the file is applied without those hosts.
     */
    @Test
    void slow_dns_delays_a_change_of_the_target_file_by_at_most_one_second() throws IOException {
        replace("10.0.0.1:80\n");
        WatchedSource source = watchedFile();

        lookedUp("renamed");
        replace("renamed:80\n10.0.0.2:80\n");
        poll(source);
        assertThat(poll(source)).isEqualTo("10.0.0.1:80=100/0");
        lookedUp("renamed", "10.0.0.1");
        assertThat(poll(source)).isEqualTo("10.0.0.1:80=100/0 10.0.0.2:80=100/0");

        lookedUp("slow");
        replace("slow:80\n10.0.0.3:80\n");
        poll(source);
        poll(source);
        clock.addAndGet(1_000);
        assertThat(poll(source)).isEqualTo("10.0.0.3:80=100/0");
    }

    @Test
    void a_file_that_is_replaced_before_every_poll_is_still_read() throws IOException {
        replace("10.0.0.9:80\n");
        WatchedSource source = watchedFile();

        replace("10.0.0.10:80\n");
        poll(source);
        replace("10.0.0.2:80\n");

        assertThat(poll(source)).isEqualTo("10.0.0.2:80=100/0");
    }

    @Test
    void a_target_file_is_reread_when_a_symlink_in_its_path_is_replaced() throws IOException {
        // Create two versions of the file, and switch between them with a symlink, as Kubernetes does for mounted
        // files.
        for (int version = 1; version <= 2; version++) {
            Files.writeString(
                    Files.createDirectory(directory.resolve("v" + version)).resolve("web"),
                    "10.0.0." + version + ":80\n");
        }
        Path data = Files.createSymbolicLink(directory.resolve("..data"), Path.of("v1"));
        Files.createSymbolicLink(directory.resolve("web"), Path.of("..data/web"));
        WatchedSource source = watchedFile();

        Files.move(
                Files.createSymbolicLink(directory.resolve("next"), Path.of("v2")),
                data,
                StandardCopyOption.ATOMIC_MOVE);
        poll(source);

        assertThat(poll(source)).isEqualTo("10.0.0.2:80=100/0");
    }

    @Test
    void the_list_of_removed_targets_is_limited_in_size_and_its_entries_expire() throws IOException {
        replace("10.0.0.9:80\n");
        WatchedSource source = watchedFile();
        for (int host = 1; host <= 3; host++) {
            String address = "10.0.0." + host + ":";
            replace(IntStream.rangeClosed(1, 600)
                    .mapToObj(port -> address + port + "\n")
                    .collect(Collectors.joining()));
            poll(source);
            poll(source);
        }
        assertThat(source.listing().orElseThrow().former())
                .hasSize(1024)
                .contains(Endpoint.parse("10.0.0.2:1"))
                .doesNotContain(Endpoint.parse("10.0.0.9:80"));

        clock.addAndGet(WatchedSource.FORMER_MS);
        poll(source);

        assertThat(source.listing().orElseThrow().former()).isEmpty();
    }
}
