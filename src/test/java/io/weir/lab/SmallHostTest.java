package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.metrics.Exposition;
import io.weir.lab.Site.Frames;
import io.weir.testing.LabTest;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests a node on a host with 256 MiB of memory, where a large configuration can exhaust the Java heap. */
@LabTest
class SmallHostTest {

    private static final List<String> LOW_MEMORY_PREFIX = List.of("env", "JAVA_TOOL_OPTIONS=-XX:MaxRAM=256m");
    private static final String API_URL = "http://127.0.0.1:8081/api/v1/";
    private static final String HEAP_LIMIT_MESSAGE = "the heap is limited to 124 MiB";

    private static Site site;
    private static Weir weir;
    private static Program node;

    @BeforeAll
    static void start() {
        site = Site.twoArm(1, Frames.OFFLOADED);
        weir = new Weir(site.balancer(), "weir");
        weir.writeConfig(config(weir, 1));
        node = weir.start(
                LOW_MEMORY_PREFIX, "run", "-c", site.lab().file("weir.edn").toString());
        node.awaitLine(line -> line.contains(" ready: "));
    }

    @AfterAll
    static void close() {
        site.close();
    }

    /** Builds a configuration that needs a lot of heap: 50 health-checked targets per proxy. */
    private static String config(Weir weir, int proxies) {
        String targets = IntStream.rangeClosed(1, 50)
                .mapToObj(port -> "{:ip \"192.0.2.9\" :port " + port + " :weight 1}")
                .collect(Collectors.joining());
        return IntStream.rangeClosed(1, proxies)
                .mapToObj(port -> "{:name \"p%d\" :listen {:interfaces [\"front\"] :port %1$d} :default-target [%s]}"
                        .formatted(port, targets))
                .collect(Collectors.joining("\n", "{:proxies [", """
                        ] :settings {:pin-path "%s" :admin-api {:enabled true} :metrics {:enabled true}
                                     :health-check-enabled true :health-check-defaults {:type :none}
                                     :access-log {:enabled true :path "/dev/full" :buffer-size 10000000}}}
                        """.formatted(weir.pinPath())));
    }

    @Test
    void a_configuration_too_large_for_the_heap_is_refused_and_the_node_keeps_running() {
        Host host = site.balancer();
        assertThat(node.awaitLine(line -> line.contains("not the 10000000 of :buffer-size")))
                .contains(HEAP_LIMIT_MESSAGE);

        Path body = site.lab().write("body.json", "{\"proxies\":[" + "{},".repeat(1_300_000) + "{}]}");
        String post = "curl -sS --json @" + body + " '" + API_URL + "config?dry-run=true' & ";
        assertThat(host.run(post.repeat(6) + "wait").split(HEAP_LIMIT_MESSAGE, -1))
                .hasSize(6 + 1);

        weir.writeConfig("{:proxies [" + "{} ".repeat(2_000_000) + "]}");
        assertThat(host.run("curl -sS -X POST " + API_URL + "reload")).contains("values; " + HEAP_LIMIT_MESSAGE);
        weir.writeConfig(config(weir, 400));
        assertThat(host.run("curl -sS -X POST " + API_URL + "reload"))
                .contains("MiB of heap, and " + HEAP_LIMIT_MESSAGE);

        Exposition metrics = Exposition.parse(host.run("curl -sSf http://127.0.0.1:9090/metrics"));
        assertThat(metrics.value("lb_heap_limit_bytes"))
                .isEqualTo((128 << 20) - (3264 << 10)); // the 128 MiB heap minus one GC survivor space
        assertThat(metrics.value("lb_heap_used_bytes"))
                .isPositive()
                .isLessThanOrEqualTo(metrics.value("lb_heap_committed_bytes"));
    }

    /**
     * These tests stop the shared node. That is safe, because JUnit runs nested classes after the outer class's tests.
     */
    @Nested
    class RejectedProgram extends RejectedProgramCases {
        RejectedProgram() {
            super(site, weir, node);
        }
    }
}
