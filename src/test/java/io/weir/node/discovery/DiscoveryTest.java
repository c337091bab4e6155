// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.engine.facts.Listing;
import io.weir.lab.Await;
import io.weir.model.Endpoint;
import io.weir.model.Outage;
import io.weir.probe.NameResolver.ServiceAnswer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the discovery of targets from files and from SRV records. The files are real, and DNS is simulated. */
class DiscoveryTest extends DiscoveryFixture {

    private static final String SRV = "srv:_a._tcp.test";

    private Discovery discovery() {
        return new Discovery(
                _ -> {},
                dns,
                Optional.of(directory.resolve("weir.edn")),
                directory.resolve("stored"),
                clockMs::get,
                Discovery.fileReader());
    }

    private static Map<String, String> start(Discovery discovery, String target) {
        return discovery.start(
                ConfigFile.parse("{:proxies [{:name \"web\" :listen {:port 80} :default-target " + target + "}]}", ""));
    }

    private static Map<String, String> startSrv(Discovery discovery) {
        return start(discovery, "{:srv \"_a._tcp.test\"}");
    }

    /**
     * An SRV record is written as "priority weight port host addresses". An expected target is written as
     * "address:port=weight/tier", where tier 0 has the best SRV priority.
     */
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
        dns.setSrvRecords(records);
        try (Discovery discovery = discovery()) {
            assertThat(startSrv(discovery)).isEmpty();
            assertThat(text(discovery.listings().get(SRV))).isEqualTo(expected);
        }
    }

    @Test
    void an_srv_target_keeps_its_known_addresses_while_its_host_name_cannot_be_resolved() {
        dns.setSrvRecords("1 5 80 a. 10.0.0.1 2001:db8::1, 1 5 80 b. 10.0.0.2");
        try (Discovery discovery = discovery()) {
            startSrv(discovery);

            dns.setSrvRecords("1 7 80 a. 10.0.0.1, 1 7 80 b.");
            clockMs.addAndGet(30_000);
            Await.until("the lookups have failed", () -> !discovery.outages().isEmpty());
            discovery.poll(); // makes sure that listings() is up to date

            assertThat(text(discovery.listings().get(SRV)))
                    .isEqualTo("10.0.0.1:80=7/0 10.0.0.2:80=7/0 [2001:db8::1]:80=7/0");
        }
    }

    @Test
    void an_srv_answer_with_too_many_targets_is_reported_and_ignored() {
        dns.setSrvRecords("1 5 80 a. 10.0.0.1");
        try (Discovery discovery = discovery()) {
            startSrv(discovery);

            dns.setSrvRecords(IntStream.rangeClosed(1, 1025)
                    .mapToObj(port -> "1 5 " + port + " a. 10.0.0.2")
                    .collect(Collectors.joining(", ")));
            clockMs.addAndGet(30_000);
            discovery.poll();

            assertThat(discovery.outages()).extracting(Outage::subject).containsExactly(SRV);
            assertThat(text(discovery.listings().get(SRV))).isEqualTo("10.0.0.1:80=5/0");
        }
    }

    @Test
    void an_intact_cache_file_supplies_the_targets_if_dns_is_down_at_startup() throws IOException {
        dns.setSrvRecords("1 5 80 a. 10.0.0.1, 2 6 81 b. 2001:db8::1");
        Map<String, Listing> before;
        try (Discovery discovery = discovery()) {
            startSrv(discovery);
            before = discovery.listings();
        }
        Path cacheFile = directory.resolve("stored");
        assertThat(cacheFile).hasContent("""
                weir-discovered 2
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
        Files.writeString(cacheFile, Files.readString(cacheFile).replace("end\n", ""));
        try (Discovery discovery = discovery()) {
            assertThat(startSrv(discovery)).containsOnlyKeys(SRV);
        }
    }

    @Test
    void the_removed_targets_of_each_source_survive_a_restart() throws IOException {
        String sources = "[{:file \"web\"} {:srv \"_a._tcp.test\"}]";
        replaceTargetFile("10.0.0.8:80\n10.0.0.9:80\n");
        dns.setSrvRecords("1 5 80 a. 10.0.0.1, 1 5 81 b. 2001:db8::1");
        Map<String, Listing> before;
        try (Discovery discovery = discovery()) {
            start(discovery, sources);
            replaceTargetFile("10.0.0.8:80\n");
            dns.setSrvRecords("1 5 80 a. 10.0.0.1");
            clockMs.addAndGet(30_000);
            Await.until(
                    "both sources have lost a target",
                    () -> discovery.listings().values().stream()
                            .allMatch(listing -> listing.former().size() == 1));
            before = discovery.listings();
        }
        assertThat(directory.resolve("stored")).hasContent("""
                weir-discovered 2
                source file:web
                10.0.0.8:80 100 0
                removed 10.0.0.9:80
                source srv:_a._tcp.test
                10.0.0.1:80 5 0 a.
                removed [2001:db8::1]:81
                end
                """);
        try (Discovery discovery = discovery()) {
            assertThat(start(discovery, sources)).isEmpty();
            assertThat(discovery.listings()).isEqualTo(before);
        }
    }

    @Test
    void the_retention_time_of_a_removed_target_begins_again_at_a_restart() throws IOException {
        Path cacheFile = Files.writeString(directory.resolve("stored"), """
                weir-discovered 2
                source srv:_a._tcp.test
                10.0.0.1:80 5 0 a.
                removed 10.0.0.2:80
                end
                """);
        dns.setSrvRecords("1 5 80 a. 10.0.0.1");
        clockMs.set(10 * WatchedSource.RETENTION_MS);
        try (Discovery discovery = discovery()) {
            startSrv(discovery);
            clockMs.addAndGet(WatchedSource.RETENTION_MS);
            discovery.poll();
            assertThat(discovery.listings().get(SRV).former()).containsExactly(Endpoint.of("10.0.0.2", 80));

            clockMs.incrementAndGet();
            discovery.poll();
            assertThat(discovery.listings().get(SRV).former()).isEmpty();
        }
        assertThat(cacheFile).content().doesNotContain("removed");
    }

    @Test
    void a_cache_file_of_version_1_is_still_read() throws IOException {
        Files.writeString(directory.resolve("stored"), """
                weir-discovered 1
                source srv:_a._tcp.test
                10.0.0.1:80 5 0 a.
                end
                """);
        try (Discovery discovery = discovery()) {
            assertThat(startSrv(discovery)).isEmpty();
            assertThat(text(discovery.listings().get(SRV))).isEqualTo("10.0.0.1:80=5/0");
            assertThat(discovery.listings().get(SRV).former()).isEmpty();
        }
    }

    @Test
    void a_target_file_created_after_startup_is_read_and_resolved() throws IOException {
        dns.hosts.put("db.test", "10.0.0.9");
        try (Discovery discovery = discovery()) {
            assertThat(start(discovery, "{:file \"web\"}")).containsOnlyKeys("file:web");
            assertThat(discovery.outages()).hasSize(1);

            replaceTargetFile("db.test:5432\n");
            Await.until("the file is read", () -> discovery.listings().containsKey("file:web"));

            assertThat(text(discovery.listings().get("file:web"))).isEqualTo("10.0.0.9:5432=100/0");
            assertThat(discovery.outages()).isEmpty();
        }
    }

    /** A hung file system must be reported as a problem. It must not delay SRV lookups or shutdown. */
    @Test
    void a_hung_file_system_does_not_delay_srv_lookups() throws IOException {
        replaceTargetFile("10.0.0.9:80\n");
        dns.setSrvRecords("1 5 80 a. 10.0.0.1");
        AtomicBoolean isBlocked = new AtomicBoolean();
        Queue<Runnable> blockedReads = new ConcurrentLinkedQueue<>();
        Executor reader = read -> {
            if (isBlocked.get()) {
                blockedReads.add(read);
            } else {
                read.run();
            }
        };
        try (Discovery discovery = new Discovery(
                _ -> {},
                dns,
                Optional.of(directory.resolve("weir.edn")),
                directory.resolve("stored"),
                clockMs::get,
                reader)) {
            assertThat(start(discovery, "[{:file \"web\"} {:srv \"_a._tcp.test\"}]"))
                    .isEmpty();
            isBlocked.set(true);
            Await.until("a read blocks", () -> !blockedReads.isEmpty());

            dns.setSrvRecords("1 5 80 b. 10.0.0.2");
            clockMs.addAndGet(30_000);
            discovery.poll();

            assertThat(text(discovery.listings().get(SRV))).isEqualTo("10.0.0.2:80=5/0");
            assertThat(text(discovery.listings().get("file:web"))).isEqualTo("10.0.0.9:80=100/0");
            assertThat(discovery.outages())
                    .singleElement()
                    .extracting(Outage::text)
                    .asString()
                    .contains("does not respond");
            assertThat(discovery.load(List.of("file:web"))).as("a reload").isEmpty();
            assertThat(blockedReads).as("no further read begins").hasSize(1);

            blockedReads.remove().run();
            discovery.poll();
            assertThat(discovery.outages()).isEmpty();
        }
    }
}
