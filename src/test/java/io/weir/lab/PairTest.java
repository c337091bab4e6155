package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.failover.Drill;
import io.weir.failover.Drill.Result;
import io.weir.failover.Fault;
import io.weir.failover.Outcome;
import io.weir.failover.Outcome.Group;
import io.weir.failover.Rack;
import io.weir.failover.Rack.Place;
import io.weir.failover.Retransmissions;
import io.weir.failover.WeirBalancer;
import io.weir.testing.LabTest;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests an HA pair that uses the example configuration files, except that the flow table is smaller. The tests move
 * traffic between the nodes while a client verifies every byte. The first test uses ECMP, and the later tests use
 * keepalived.
 */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PairTest {

    private static final String PREFIX = "weirpair";
    private static final int CONNECTIONS = 100;
    private static final Duration OBSERVATION_TIME = Duration.ofMillis(500);
    private static final Duration ECMP_OBSERVATION_TIME = Duration.ofSeconds(1);

    private static Drill drill;

    @BeforeAll
    static void start() {
        Leftovers.removeOrphans(PREFIX);
        drill = Drill.withoutVrrp(PREFIX, 2, WeirBalancer::small);
    }

    @AfterAll
    static void stop() {
        if (drill != null) {
            drill.close();
        }
    }

    @Test
    @Order(0)
    void with_ecmp_any_node_can_forward_any_packet_of_a_connection() {
        Rack rack = drill.rack();
        WeirBalancer first = weir(Place.ONE);
        WeirBalancer second = weir(Place.TWO);
        rack.enableEcmp(Place.ONE);
        try {
            drill.client().hold(CONNECTIONS);
            Await.until("the second node has all replicas", () -> second.replicaCount() == CONNECTIONS);
            List<String> results = new ArrayList<>();
            results.add(measureReroute("routed to the second node only", () -> rack.enableEcmp(Place.TWO)));
            // Keep the connections busy until node 2 owns them all, and node 1 has only replicas.
            Await.until("the first node has released the flows", () -> {
                drill.client().startMeasurement();
                assertAllRespond();
                return first.replicaCount() == CONNECTIONS;
            });
            results.add(measureReroute("spread over both", () -> rack.enableEcmp(Place.ONE, Place.TWO)));
            results.add(
                    measureReroute("spread over both in reverse order", () -> rack.enableEcmp(Place.TWO, Place.ONE)));
            // ECMP hashes each direction separately, so a flow's requests and replies can reach different nodes.
            // Each node therefore receives packets of its peer's flows, and takes those flows over.
            Await.until("both nodes have taken over", () -> first.promotedFlows() > 0 && second.promotedFlows() > 0);
            Measurements.report("%d connections: %s", CONNECTIONS, String.join("; ", results));
            closeConnections();
        } finally {
            rack.disableEcmp();
        }
    }

    @Test
    @Order(1)
    void keepalived_accepts_the_example_configuration_of_each_node() {
        for (Place place : drill.rack().places()) {
            assertThat(drill.node(place).keepalived().checkConfig()).isEmpty();
        }
    }

    @Test
    @Order(2)
    void killing_and_restarting_the_JVM_loses_no_packet_and_moves_no_VIP() {
        openConnections();
        // Wait until the connections are replicated, because the next test needs them on the backup.
        WeirBalancer backup = weir(Place.TWO);
        Await.until(
                "the backup has all connections", () -> backup.replicaCount() >= CONNECTIONS && backup.synchronize());
        long lostBefore = Retransmissions.countNonSpurious(drill.rack());
        drill.client().startMeasurement();
        kill(drill.node(Place.ONE).balancer().pids());
        Outcome outcome = drill.client().measure(OBSERVATION_TIME, Await.DEFAULT_TIMEOUT);
        assertAllSurvived(outcome);
        Await.until(
                "all retransmissions turn out to be spurious",
                () -> Retransmissions.countNonSpurious(drill.rack()) <= lostBefore);
        assertThat(readiness(Place.ONE)).isEqualTo("ready");
        drill.node(Place.ONE).balancer().start();
        assertThat(drill.rack().hasVip(Place.ONE)).isTrue();
        assertThat(drill.rack().hasVip(Place.TWO)).isFalse();
        Measurements.report(
                "kill -9 of the JVM: %d connections, longest stall %.0f ms",
                outcome.total(), outcome.of(Group.BUSY).stallQuantile(1));
    }

    @Test
    @Order(3)
    void killing_keepalived_moves_both_the_client_side_and_the_server_side_VIPs() {
        openConnections();
        Result result = drill.failMaster(Fault.KILL, OBSERVATION_TIME);
        assertAllSurvived(result.outcome());
        assertThat(drill.rack().in(Place.TWO.role(), "ip -o addr"))
                .contains(Rack.VIP + "/", Rack.VIP6 + "/", Rack.GATEWAY + "/", Rack.GATEWAY6 + "/");
        Await.until(
                "the second node reports the master role",
                () -> weir(Place.TWO).metrics().contains("lb_vip_role{instance=\"clients\",role=\"master\"} 1"));
        assertThat(apiGet("status")).contains("{\"instance\":\"clients\",\"role\":\"master\",");
        Await.until("the event is recorded", () -> apiGet("events/recent").contains("\"vip-master\""));
        drill.recover();
        Measurements.report(
                "kill -9 of keepalived and the JVM: VIPs on the other node after %.0f ms", result.movedMillis());
    }

    @Test
    @Order(4)
    void connections_survive_a_planned_switchover() {
        openConnections();
        Result result = drill.failMaster(Fault.PLANNED, OBSERVATION_TIME);
        assertAllSurvived(result.outcome());
        drill.recover();
        assertThat(drill.rack().hasVip(Place.ONE)).isTrue();
        Measurements.report(
                "planned switchover: VIPs on the other node after %.0f ms, stall of busy connections p99 %.0f ms",
                result.movedMillis(), result.outcome().of(Group.BUSY).stallQuantile(0.99));
    }

    @Test
    @Order(5)
    void detaching_the_vrrp_master_requires_the_force_option() {
        drill.startVrrp();
        // A forced detach can reset a connection at one end only. A later test would wait in vain for the other end.
        closeConnections();
        WeirBalancer weir = weir(Place.ONE);
        weir.stop();
        assertThat(weir.detach()).isEqualTo(1);
        assertThat(readiness(Place.ONE)).isEqualTo("ready");
        assertThat(drill.rack().hasVip(Place.ONE)).isTrue();

        assertThat(weir.detach("--force")).isZero();
        assertThat(readiness(Place.ONE)).startsWith("not ready: no data path is attached");
        Await.until("the VIP is on the other node", () -> drill.rack().hasVip(Place.TWO));
        drill.node(Place.ONE).balancer().start();
        Await.until("the node is ready again", () -> readiness(Place.ONE).equals("ready"));
    }

    @Test
    @Order(6)
    void the_standby_command_moves_the_VIPs_to_the_peer_only_if_the_peer_is_in_service() {
        WeirBalancer first = weir(Place.ONE);
        WeirBalancer second = weir(Place.TWO);
        awaitBackup(Place.ONE);
        openConnections();
        drill.client().startMeasurement();
        try {
            assertThat(second.command("standby")).isZero();
            assertThat(drill.rack().hasVip(Place.TWO)).isFalse();
            assertThat(readiness(Place.TWO)).startsWith("not ready: this node is in standby");
            assertThat(first.command("standby")).isEqualTo(1);
            Outcome outcome = drill.client().measure(OBSERVATION_TIME, Await.DEFAULT_TIMEOUT);
            assertAllSurvived(outcome);
            assertThat(drill.rack().hasVip(Place.ONE)).isTrue();
            Measurements.report(
                    "weir standby by VRRP: stall of busy connections p99 %.0f ms",
                    outcome.of(Group.BUSY).stallQuantile(0.99));
        } finally {
            assertThat(second.command("standby", "--off")).isZero();
        }
        assertThat(readiness(Place.TWO)).isEqualTo("ready");
    }

    /** Runs last, because it changes the configuration and does not restart the failed node. */
    @Test
    @Order(7)
    void sni_routed_connections_in_full_nat_mode_survive_a_failover() {
        drill.startVrrp();
        closeConnections();
        drill.rack().places().forEach(place -> weir(place).reloadWithSniRoutes());
        awaitBackup(Place.TWO);

        FullNatPairTest.assertConnectionsSurviveFailure(drill, Rack.PORT);
    }

    private static WeirBalancer weir(Place place) {
        return (WeirBalancer) drill.node(place).balancer();
    }

    private static void openConnections() {
        drill.startVrrp();
        drill.client().hold(CONNECTIONS);
    }

    /**
     * Closes the connections, and waits until client and server have both closed. Otherwise a later test could count
     * retransmissions from these connections.
     */
    private static void closeConnections() {
        drill.client().release();
        Await.present(
                () -> "all connections are closed; these are left:\n" + openSockets(),
                Await.DEFAULT_TIMEOUT,
                () -> Optional.of(openSockets()).filter(String::isBlank));
    }

    private static String openSockets() {
        return drill.rack().in(Rack.CLIENT, "ss -Htno") + drill.rack().in(Rack.BACKEND, "ss -Htno");
    }

    /**
     * Waits until both VRRP instances of the node are in the BACKUP state. Checking one is not enough: the other could
     * still be in the FAULT state, which keeps the node out of service.
     */
    private static void awaitBackup(Place place) {
        List<String> roles = List.of(
                "lb_vip_role{instance=\"clients\",role=\"backup\"} 1",
                "lb_vip_role{instance=\"backends\",role=\"backup\"} 1");
        Await.until(place.role() + " is the backup", () -> weir(place).metrics().containsAll(roles));
    }

    private static String measureReroute(String description, Runnable reroute) {
        drill.client().startMeasurement();
        reroute.run();
        return "%s, longest stall %.0f ms"
                .formatted(description, assertAllRespond().of(Group.BUSY).stallQuantile(1));
    }

    private static Outcome assertAllRespond() {
        Outcome outcome = drill.client().measure(ECMP_OBSERVATION_TIME, Await.DEFAULT_TIMEOUT);
        assertAllSurvived(outcome);
        return outcome;
    }

    /** Sends a request to the second node's admin API, and returns the answer. */
    private static String apiGet(String path) {
        return drill.rack().http(Place.TWO).api("GET", path, "");
    }

    /** The output of the readiness check that keepalived runs. */
    private static String readiness(Place place) {
        return Run.shell("cluster-config/weir-ready " + weir(place).pins() + " || true")
                .strip();
    }

    private static void assertAllSurvived(Outcome outcome) {
        assertThat(outcome.failures()).isEmpty();
        assertThat(outcome.total()).isEqualTo(CONNECTIONS);
        assertThat(outcome.survivors()).isEqualTo(CONNECTIONS);
    }

    private static void kill(List<Long> pids) {
        Run.command(Stream.concat(Stream.of("kill", "-9"), pids.stream().map(String::valueOf))
                .toArray(String[]::new));
    }
}
