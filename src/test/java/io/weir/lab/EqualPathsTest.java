package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.failover.CheckingClient;
import io.weir.failover.DrillServer;
import io.weir.failover.Outcome;
import io.weir.failover.Outcome.Group;
import io.weir.failover.Rack;
import io.weir.failover.Rack.Place;
import io.weir.failover.WeirBalancer;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.LabTest;
import io.weir.testing.Leftovers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests two nodes without VRRP. Routers spread the packets over both nodes by ECMP. */
@LabTest
class EqualPathsTest {

    private static final String PREFIX = "weirpaths";
    private static final int CONNECTIONS = 100;
    private static final Duration WATCH = Duration.ofSeconds(1);

    @Test
    void with_ecmp_any_node_can_forward_any_packet_of_a_connection() throws Exception {
        Leftovers.ofTheDead(PREFIX);
        Path files = Files.createTempDirectory(Leftovers.ownName(PREFIX) + "-");
        try (Rack rack = new Rack(PREFIX, 2);
                BackgroundProcess _ = DrillServer.start(rack);
                WeirBalancer one = weir(rack, Place.ONE, files);
                WeirBalancer two = weir(rack, Place.TWO, files)) {
            for (WeirBalancer weir : List.of(one, two)) {
                weir.start();
            }
            one.awaitPeers(2);
            two.awaitPeers(2);
            rack.spread(Place.ONE);
            try (CheckingClient client = CheckingClient.start(rack)) {
                client.hold(CONNECTIONS);
                Await.until("the other node holds them ready", () -> two.held() == CONNECTIONS);
                List<String> seen = new ArrayList<>();
                seen.add(move(client, "to the other one alone", () -> rack.spread(Place.TWO)));
                // Keep sending, so that node one gives up its flows. It does so only when node two has seen a packet of
                // the flow at least two seconds after node one's last packet.
                Await.until("the first node has given them up", () -> {
                    client.mark();
                    allAnswer(client);
                    return one.held() == CONNECTIONS;
                });
                seen.add(move(client, "spread over both", () -> rack.spread(Place.ONE, Place.TWO)));
                seen.add(move(client, "spread anew", () -> rack.spread(Place.TWO, Place.ONE)));
                // ECMP hashes each direction separately, so a flow's requests and replies can reach different nodes.
                // Each node therefore receives packets of its peer's flows, and takes those flows over.
                Await.until("both nodes have taken over", () -> one.promoted() > 0 && two.promoted() > 0);
                Proof.say("%d connections: %s", CONNECTIONS, String.join("; ", seen));
            }
        } finally {
            Leftovers.remove(String.valueOf(files.getFileName()));
        }
    }

    private static WeirBalancer weir(Rack rack, Place place, Path files) throws Exception {
        return new WeirBalancer(rack, place, Files.createDirectory(files.resolve(place.role())));
    }

    private static String move(CheckingClient client, String what, Runnable move) {
        client.mark();
        move.run();
        return "%s, longest stall %.0f ms"
                .formatted(what, allAnswer(client).of(Group.BUSY).stall(1));
    }

    private static Outcome allAnswer(CheckingClient client) {
        Outcome outcome = client.survey(WATCH, Await.LONG);
        assertThat(outcome.failures()).isEmpty();
        assertThat(outcome.total()).isEqualTo(CONNECTIONS);
        assertThat(outcome.survivors()).isEqualTo(CONNECTIONS);
        return outcome;
    }
}
