package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.failover.Blow;
import io.weir.failover.Drill;
import io.weir.failover.Drill.Result;
import io.weir.failover.Outcome;
import io.weir.failover.Outcome.Group;
import io.weir.failover.Rack;
import io.weir.failover.Rack.Place;
import io.weir.failover.Resent;
import io.weir.failover.WeirBalancer;
import io.weir.testing.LabTest;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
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
    private static final Duration WATCH = Duration.ofMillis(500);
    private static final Duration ECMP_WATCH = Duration.ofSeconds(1);

    private static Drill drill;

    @BeforeAll
    static void start() {
        Leftovers.ofTheDead(PREFIX);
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
        WeirBalancer one = weir(Place.ONE);
        WeirBalancer two = weir(Place.TWO);
        rack.spread(Place.ONE);
        try {
            drill.client().hold(CONNECTIONS);
            Await.until("the second node has all replicas", () -> two.held() == CONNECTIONS);
            List<String> seen = new ArrayList<>();
            seen.add(move("routed to the second node only", () -> rack.spread(Place.TWO)));
            // All traffic now goes through node 2. Once a flow has bypassed node 1 for 2 s, node 1 stops owning it and
            // keeps only a replica. Keep sending until node 1's replica count includes every flow.
            Await.until("the first node has released the flows", () -> {
                drill.client().mark();
                allAnswer();
                return one.held() == CONNECTIONS;
            });
            seen.add(move("spread over both", () -> rack.spread(Place.ONE, Place.TWO)));
            seen.add(move("spread over both in reverse order", () -> rack.spread(Place.TWO, Place.ONE)));
            // ECMP hashes each direction separately, so a flow's requests and replies can reach different nodes.
            // Each node therefore receives packets of its peer's flows, and takes those flows over.
            Await.until("both nodes have taken over", () -> one.promoted() > 0 && two.promoted() > 0);
            Proof.say("%d connections: %s", CONNECTIONS, String.join("; ", seen));
            closeConnections();
        } finally {
            rack.gather();
        }
    }

    @Test
    @Order(1)
    void keepalived_accepts_the_example_configuration_of_each_node() {
        for (Place place : drill.rack().places()) {
            assertThat(drill.node(place).keepalived().test()).isEmpty();
        }
    }

    @Test
    @Order(2)
    void killing_and_restarting_the_JVM_loses_no_packet_and_moves_no_VIP() {
        holdConnections();
        long lost = Resent.forNeed(drill.rack());
        drill.client().mark();
        kill(drill.node(Place.ONE).balancer().processes());
        Outcome outcome = drill.client().survey(WATCH, Await.LONG);
        assertAllLive(outcome);
        Await.until("all retransmissions turn out to be spurious", () -> Resent.forNeed(drill.rack()) <= lost);
        assertThat(ready(Place.ONE)).isEqualTo("ready");
        drill.node(Place.ONE).balancer().start();
        assertThat(drill.rack().hasVip(Place.ONE)).isTrue();
        assertThat(drill.rack().hasVip(Place.TWO)).isFalse();
        Proof.say(
                "kill -9 of the JVM: %d connections, longest stall %.0f ms",
                outcome.total(), outcome.of(Group.BUSY).stall(1));
    }

    @Test
    @Order(3)
    void the_VIPs_on_the_client_and_server_networks_move_when_keepalived_is_killed() {
        holdConnections();
        Result result = drill.strike(Blow.KILL, WATCH);
        assertAllLive(result.outcome());
        assertThat(drill.rack().in(Place.TWO.role(), "ip -o addr"))
                .contains(Rack.VIP + "/", Rack.VIP6 + "/", Rack.GATEWAY + "/", Rack.GATEWAY6 + "/");
        Await.until(
                "the second node reports the master role",
                () -> weir(Place.TWO).metrics().contains("lb_vip_role{instance=\"clients\",role=\"master\"} 1"));
        assertThat(ask("status")).contains("{\"instance\":\"clients\",\"role\":\"master\",");
        assertThat(ask("events/recent")).contains("\"vip-master\"");
        drill.recover();
        Proof.say("kill -9 of keepalived and the JVM: VIPs on the other node after %.0f ms", result.movedMillis());
    }

    @Test
    @Order(4)
    void connections_survive_a_planned_switchover() {
        holdConnections();
        Result result = drill.strike(Blow.PLANNED, WATCH);
        assertAllLive(result.outcome());
        drill.recover();
        assertThat(drill.rack().hasVip(Place.ONE)).isTrue();
        Proof.say(
                "planned switchover: VIPs on the other node after %.0f ms, stall of busy connections p99 %.0f ms",
                result.movedMillis(), result.outcome().of(Group.BUSY).stall(0.99));
    }

    @Test
    @Order(5)
    void detaching_the_vrrp_master_requires_the_force_option() {
        drill.startVrrp();
        WeirBalancer weir = weir(Place.ONE);
        weir.end();
        assertThat(weir.detach()).isEqualTo(1);
        assertThat(ready(Place.ONE)).isEqualTo("ready");
        assertThat(drill.rack().hasVip(Place.ONE)).isTrue();

        assertThat(weir.detach("--force")).isZero();
        assertThat(ready(Place.ONE)).startsWith("not ready: no data path is attached");
        Await.until("the VIP is on the other node", () -> drill.rack().hasVip(Place.TWO));
        drill.node(Place.ONE).balancer().start();
        Await.until("the node is ready again", () -> ready(Place.ONE).equals("ready"));
    }

    @Test
    @Order(6)
    void the_standby_command_moves_the_VIPs_to_the_peer_only_if_the_peer_is_in_service() {
        WeirBalancer one = weir(Place.ONE);
        WeirBalancer two = weir(Place.TWO);
        awaitBackup(Place.ONE);
        holdConnections();
        drill.client().mark();
        try {
            assertThat(two.command("standby")).isZero();
            assertThat(drill.rack().hasVip(Place.TWO)).isFalse();
            assertThat(ready(Place.TWO)).startsWith("not ready: this node is in standby");
            assertThat(one.command("standby")).isEqualTo(1);
            Outcome outcome = drill.client().survey(WATCH, Await.LONG);
            assertAllLive(outcome);
            assertThat(drill.rack().hasVip(Place.ONE)).isTrue();
            Proof.say(
                    "weir standby by VRRP: stall of busy connections p99 %.0f ms",
                    outcome.of(Group.BUSY).stall(0.99));
        } finally {
            assertThat(two.command("standby", "--off")).isZero();
        }
        assertThat(ready(Place.TWO)).isEqualTo("ready");
    }

    /** Runs last, because it changes the configuration and does not restart the failed node. */
    @Test
    @Order(7)
    void sni_routed_connections_in_full_nat_mode_survive_a_failover() {
        drill.startVrrp();
        closeConnections();
        drill.rack().places().forEach(place -> weir(place).reloadByName());
        awaitBackup(Place.TWO);

        FullNatPairTest.assertConnectionsSurviveFailure(drill, Rack.PORT);
    }

    private static WeirBalancer weir(Place place) {
        return (WeirBalancer) drill.node(place).balancer();
    }

    private static void holdConnections() {
        drill.startVrrp();
        drill.client().hold(CONNECTIONS);
    }

    /**
     * Closes the connections, and waits until client and server have both closed. Otherwise a later test could count
     * retransmissions from these connections.
     */
    private static void closeConnections() {
        drill.client().release();
        Await.until(
                "all connections are closed",
                () -> Stream.of(Rack.CLIENT, Rack.BACKEND)
                        .allMatch(role -> drill.rack().in(role, "ss -Htn").isBlank()));
    }

    private static void awaitBackup(Place place) {
        Await.until(
                place.role() + " is the backup",
                () -> weir(place).metrics().contains("lb_vip_role{instance=\"clients\",role=\"backup\"} 1"));
    }

    private static String move(String what, Runnable move) {
        drill.client().mark();
        move.run();
        return "%s, longest stall %.0f ms"
                .formatted(what, allAnswer().of(Group.BUSY).stall(1));
    }

    private static Outcome allAnswer() {
        Outcome outcome = drill.client().survey(ECMP_WATCH, Await.LONG);
        assertAllLive(outcome);
        return outcome;
    }

    /** Sends a request to the second node's admin API, and returns the answer. */
    private static String ask(String path) {
        return drill.rack().http(Place.TWO).api("GET", path, "");
    }

    /** The output of the readiness check that keepalived runs. */
    private static String ready(Place place) {
        return Run.shell("cluster-config/weir-ready " + weir(place).pins() + " || true")
                .strip();
    }

    private static void assertAllLive(Outcome outcome) {
        assertThat(outcome.failures()).isEmpty();
        assertThat(outcome.total()).isEqualTo(CONNECTIONS);
        assertThat(outcome.survivors()).isEqualTo(CONNECTIONS);
    }

    private static void kill(List<Long> processes) {
        Run.command(Stream.concat(Stream.of("kill", "-9"), processes.stream().map(String::valueOf))
                .toArray(String[]::new));
    }
}
