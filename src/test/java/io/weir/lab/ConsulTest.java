// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests SRV discovery against a real Consul. Weir must find all targets even if their records do not fit into a UDP
 * answer. By default, Consul then sends a different subset each time, without marking the answer as truncated.
 */
@LabTest
@Tag("slow")
class ConsulTest {

    /**
     * The number of service instances. It is large enough that the SRV answer exceeds 4,096 bytes, the largest common
     * limit for DNS over UDP.
     */
    private static final int INSTANCES = 120;

    /** The number of round robin cycles to measure. A second cycle reveals any unexpected extra target. */
    private static final int CYCLES = 2;

    private static final String SERVER = "10.80.1.2";
    private static final int FIRST_PORT = 9000;

    private final Site site = Site.twoArm(1, Site.Frames.OFFLOADED);
    private final Host balancer = site.balancer();

    /** The weight of each instance that should get connections. */
    private final SortedMap<String, Integer> weights = new TreeMap<>();

    @AfterEach
    void close() {
        site.close();
    }

    @ParameterizedTest(name = "behind dnsmasq: {0}")
    @ValueSource(booleans = {false, true})
    void clients_reach_all_healthy_instances_of_a_consul_service_and_no_others(boolean behindDnsmasq) throws Exception {
        int dnsPort = behindDnsmasq ? 8600 : 53;
        Consul consul = Consul.start(balancer, dnsPort, "");
        if (behindDnsmasq) {
            Dnsmasq.start(balancer, "--server=/consul/127.0.0.1#" + dnsPort);
        }
        // Without EDNS, Consul's UDP answer lists only three instances.
        addInstances(consul, 0, 5);
        assertIncomplete(dnsPort, "+noedns");
        Program node = startNode();
        assertStableDistribution(consul, "five instances");

        addInstances(consul, 5, INSTANCES);
        assertIncomplete(dnsPort, "+bufsize=4096");
        assertStableDistribution(consul, "all instances");

        register(consul, 7, 20);
        assertStableDistribution(consul, "one instance with the weight 20");
        consul.setCheckResult(instanceName(7), "warn");
        weights.put(instanceName(7), 1);
        assertStableDistribution(consul, "that instance has its warning weight");

        try (EchoClient longLived = connect()) {
            String failing = longLived.request();
            consul.setCheckResult(failing, "fail");
            weights.remove(failing);
            assertStableDistribution(consul, "one instance fails its check");
            assertThat(longLived.request()).isEqualTo(failing);
            consul.setCheckResult(failing, "pass");
            weights.put(failing, 1);
            assertStableDistribution(consul, "the instance passes again");
        }

        for (int number = 2; number < INSTANCES; number++) {
            consul.deregister(instanceName(number));
            weights.remove(instanceName(number));
        }
        assertStableDistribution(consul, "all but two are deregistered");
        consul.deregister(instanceName(1));
        weights.remove(instanceName(1));
        assertStableDistribution(consul, "one instance is left");

        // With no instances left, Consul answers NXDOMAIN. Weir treats that as an error, and keeps its last target.
        consul.deregister(instanceName(0));
        node.awaitLine(line -> line.contains("discovery_failed"));
        assertStableDistribution(consul, "the last instance stays in use");
    }

    /**
     * Consul's DNS answer over UDP lists only three instances. The option "enable_truncate" makes Consul mark that
     * answer as truncated. Weir must then repeat the query over TCP to get the full list.
     */
    @Test
    void weir_finds_all_instances_if_consul_marks_its_udp_answer_as_truncated() {
        Consul consul = Consul.start(balancer, 8600, "enable_truncate = true");
        // dnsmasq only relays Consul's answer. The answer fits into 512 bytes, so dnsmasq never truncates it.
        Dnsmasq.start(balancer, "--server=/consul/127.0.0.1#8600", "--edns-packet-max=512");
        addInstances(consul, 0, 5);
        startNode();
        assertStableDistribution(consul, "five instances");
    }

    private Program startNode() {
        Weir weir = new Weir(balancer, "weir");
        // Weir's health checks are off, so Consul alone decides which instances get traffic.
        weir.writeConfig("""
                {:proxies [{:name "web" :listen {:address "%s" :port %d} :algorithm :round-robin
                            :default-target {:srv "%s" :dns-refresh-seconds 1}}]
                 :settings {:pin-path "%s"}}
                """.formatted(Site.VIP_V4, Site.PORT, Consul.SERVICE, weir.pinPath()));
        Program node = weir.launchWithLocalDns();
        node.awaitLine(line -> line.contains(" ready: "));
        return node;
    }

    private void addInstances(Consul consul, int from, int to) {
        for (int number = from; number < to; number++) {
            Backend.start(site.serverHost(1), instanceName(number), FIRST_PORT + number);
            register(consul, number, 1);
        }
    }

    private void register(Consul consul, int number, int weight) {
        consul.register(instanceName(number), SERVER, FIRST_PORT + number, weight);
        weights.put(instanceName(number), weight);
    }

    private static String instanceName(int number) {
        return "instance" + number;
    }

    /** Confirms that Consul silently omits some SRV records over UDP. */
    private void assertIncomplete(int dnsPort, String option) {
        String dig = "dig @127.0.0.1 -p %d +ignore %s SRV ".formatted(dnsPort, Consul.SERVICE);
        Await.until(
                "Consul lists all instances over TCP",
                () -> balancer.run(dig + "+tcp +short").lines().count() == weights.size());
        long records = balancer.run(dig + option + " +short").lines().count();
        Measurements.report("dig %s gets %d of %d records", option, records, weights.size());
        assertThat(records).isBetween(1L, weights.size() - 1L);
        assertThat(balancer.run(dig + option)).contains("flags: qr aa rd;");
    }

    /** Waits until connections are distributed by weight, and checks that later DNS lookups do not change that. */
    private void assertStableDistribution(Consul consul, String stage) {
        SortedMap<String, Integer> expected = new TreeMap<>(weights);
        expected.replaceAll((_, weight) -> CYCLES * weight);
        AtomicReference<Map<String, Integer>> last = new AtomicReference<>();
        Await.present(() -> stage + ": " + expected + ", but last " + last.get(), Await.DEFAULT_TIMEOUT, () -> {
            last.set(measureDistribution());
            return Optional.ofNullable(last.get()).filter(expected::equals);
        });
        for (int round = 0; round < 3; round++) {
            // Wait for one more DNS lookup. It can take two queries: one over UDP, then one over TCP.
            long minLookups = consul.srvQueryCount() + 2;
            Await.until("Weir has repeated the lookup", () -> consul.srvQueryCount() >= minLookups);
            assertThat(measureDistribution()).as(stage).isEqualTo(expected);
        }
        Measurements.report("%s: clients reach %d instances by their weights", stage, expected.size());
    }

    /** Opens enough connections for {@link #CYCLES} round robin cycles. Returns the count for each instance. */
    private Map<String, Integer> measureDistribution() {
        SortedMap<String, Integer> counts = new TreeMap<>();
        int connections =
                CYCLES * weights.values().stream().mapToInt(Integer::intValue).sum();
        for (int i = 0; i < connections; i++) {
            try (EchoClient connection = connect()) {
                counts.merge(connection.request(), 1, Integer::sum);
            } catch (IOException failed) {
                throw new UncheckedIOException(failed);
            }
        }
        return counts;
    }

    private EchoClient connect() throws IOException {
        return EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT);
    }
}
