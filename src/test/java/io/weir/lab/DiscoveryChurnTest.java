// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Replaces 50 of 1,000 health-checked targets every second. No connection may break, and removed targets must not pile
 * up. After a warm-up, heap usage and the number of metrics must stop growing.
 *
 * <p>The property {@code weir.churnSeconds} sets the duration (default: 300). A run that ends during the warm-up does
 * not check heap usage or metrics.
 */
@LabTest
@Tag("slow")
class DiscoveryChurnTest {

    private static final int SECONDS = Integer.getInteger("weir.churnSeconds", 300);
    private static final int TARGETS = 1000;
    private static final int REPLACED_PER_SECOND = 50;
    private static final int SAMPLE_SECONDS = 15;

    /**
     * The warm-up time before the leak check starts. Memory use grows for the first minute, because Weir keeps removed
     * targets that long. The second minute is a safety margin.
     */
    private static final int WARM_UP_SECONDS = 120;

    /**
     * The test reports a leak if heap usage or the number of metrics grows by more than this factor. A little growth is
     * normal, because Weir frees removed targets with a delay. A real leak would more than double the values.
     */
    private static final double MAX_GROWTH_FACTOR = 1.1;

    private final AtomicBoolean isRunning = new AtomicBoolean(true);
    private final AtomicInteger served = new AtomicInteger();
    private final Queue<String> failures = new ConcurrentLinkedQueue<>();

    private record Sample(int second, long heapKb, long series, long targets) {}

    @Test
    void connections_survive_frequent_changes_to_the_target_list() throws IOException {
        try (ControlSite control = ControlSite.withoutNode(1)) {
            Site site = control.site();
            site.serverHost(1).ip("route add local 10.128.0.0/9 dev lo");
            site.balancer().ip("route add 10.128.0.0/9 via " + site.serverV4(1).address());
            Path file = site.lab().file("web.txt");
            writeTargets(file, 0);
            control.startNode(control.config("{:file \"web.txt\"}", ":health-check {}", ":metrics {:enabled true}"));
            List<EchoClient> longLived = ParallelClients.open(100, control::open);
            CompletableFuture<Void> traffic =
                    CompletableFuture.runAsync(() -> generateTraffic(control, longLived), Thread.ofPlatform()::start);

            List<CompletableFuture<Sample>> samples = new ArrayList<>();
            long start = System.nanoTime();
            for (int second = 1; second <= SECONDS; second++) {
                LockSupport.parkNanos(start + Duration.ofSeconds(second).toNanos() - System.nanoTime());
                writeTargets(file, second);
                int sampleSecond = second;
                if (second % SAMPLE_SECONDS == 0) {
                    samples.add(CompletableFuture.supplyAsync(
                            () -> sample(control, sampleSecond), Thread.ofPlatform()::start));
                }
            }
            List<Sample> results = samples.stream().map(CompletableFuture::join).toList();
            String newest = target(TARGETS + REPLACED_PER_SECOND * SECONDS - 1);
            Await.until(
                    "the last target has been checked",
                    () -> control.api()
                            .get("health/web")
                            .path("targets")
                            .valueStream()
                            .anyMatch(row -> row.path("target-id").asText().equals(newest)
                                    && row.path("status").asText().equals("healthy")));
            isRunning.set(false);
            traffic.join();
            longLived.forEach(EchoClient::close);

            Measurements.report(
                    "%d s, %d targets replaced: %d connections served, %d failed",
                    SECONDS, REPLACED_PER_SECOND * SECONDS, served.get(), failures.size());
            assertThat(failures).isEmpty();
            assertThat(served).hasValueGreaterThan(10 * SECONDS);
            assertThat(control.api().get("health/web").path("targets")).hasSize(TARGETS);
            assertThat(control.api().get("status").path("outages")).isEmpty();
            assertNoLeak(results);
        }
    }

    private static void assertNoLeak(List<Sample> samples) {
        assertThat(samples)
                .isNotEmpty()
                .allSatisfy(sample ->
                        assertThat(sample.targets()).isBetween((long) TARGETS, TARGETS + REPLACED_PER_SECOND * 80L));
        List<Sample> afterWarmUp = samples.stream()
                .filter(sample -> sample.second() >= WARM_UP_SECONDS)
                .toList();
        if (afterWarmUp.size() > 1) {
            assertThat(afterWarmUp.getLast().heapKb()).isLessThan((long)
                    (MAX_GROWTH_FACTOR * afterWarmUp.getFirst().heapKb()));
            assertThat(afterWarmUp.getLast().series()).isLessThan((long)
                    (MAX_GROWTH_FACTOR * afterWarmUp.getFirst().series()));
        }
    }

    /**
     * Opens about 100 new connections a second. Also keeps using the long-lived connections in {@code longLived}, which
     * must still work after their targets are removed.
     */
    private void generateTraffic(ControlSite control, List<EchoClient> longLived) {
        for (int i = 0; isRunning.get(); i++) {
            try (EchoClient connection = control.open()) {
                connection.request();
                longLived.get(i % longLived.size()).request();
                served.incrementAndGet();
            } catch (IOException failed) {
                failures.add(failed.toString());
            }
            LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
        }
    }

    private static Sample sample(ControlSite control, int second) {
        // jcmd runs a full GC before it prints the histogram. The last line has the total size of all live objects.
        String total = Run.shell("%s/bin/jcmd %d GC.class_histogram | tail -1"
                .formatted(System.getProperty("java.home"), control.node().pid()));
        List<String> series = control.site()
                .balancer()
                .run("curl -sSf http://127.0.0.1:9090/metrics")
                .lines()
                .filter(line -> !line.startsWith("#"))
                .toList();
        assertThat(series).contains("lb_discovered_targets{proxy_name=\"web\",source=\"file:web.txt\"} " + TARGETS);
        Sample sample = new Sample(
                second,
                Long.parseLong(total.strip().replaceFirst(".* ", "")) >> 10,
                series.size(),
                series.stream()
                        .filter(line -> line.startsWith("lb_connections_active{"))
                        .count());
        Measurements.report(
                "after %3d s: %d kB of live heap, %d metric series, %d targets with counters",
                second, sample.heapKb(), sample.series(), sample.targets());
        return sample;
    }

    private static String target(int number) {
        return "10.%d.%d.%d:%d".formatted(128 + (number >> 16), number >> 8 & 255, number & 255, Site.SERVER_PORT);
    }

    private static void writeTargets(Path file, int second) throws IOException {
        String text = IntStream.range(REPLACED_PER_SECOND * second, REPLACED_PER_SECOND * second + TARGETS)
                .mapToObj(number -> target(number) + "\n")
                .collect(Collectors.joining());
        Files.move(Files.writeString(file.resolveSibling("next"), text), file, StandardCopyOption.ATOMIC_MOVE);
    }
}
