// SPDX-License-Identifier: Apache-2.0
package io.weir.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.persistence.MemoryPersistence;
import io.weir.flow.persistence.PersistenceEntry;
import io.weir.flow.persistence.PersistenceEntry.Key;
import io.weir.flow.persistence.PersistenceExchange;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests the replication of session persistence entries while nodes die, restart and are partitioned. */
class PersistenceSimulationTest {

    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final int CLIENTS = 5;

    /**
     * The minimum time between two updates of a client's persistence entry. It exceeds any network delay, because the
     * protocol cannot detect updates that arrive out of order.
     */
    private static final int UPDATE_GAP_MS = 4_000;

    private static final class Node implements Process {
        private final Host host;
        private final MemoryPersistence table;
        private final PersistenceExchange exchange;

        Node(Host host, MemoryPersistence table) {
            this.host = host;
            this.table = table;
            this.exchange = new PersistenceExchange(table);
        }

        @Override
        public void tick() {
            exchange.runRound(host::now);
        }

        @Override
        public void onPeerUp(NodeId peer) {
            exchange.up(peer, frame -> host.offer(peer, Lane.FLOWS, frame));
        }

        @Override
        public void onPeerDown(NodeId peer) {
            exchange.down(peer);
        }

        @Override
        public void onFrame(NodeId from, Lane lane, byte[] frame) {
            exchange.receive(frame);
        }
    }

    @Test
    void all_nodes_eventually_have_the_latest_persistence_entry_of_each_client() {
        Seed.runCases(200, random -> {
            World world = new World(random, 500);
            for (int i = 2 + random.nextInt(3); i > 0; i--) {
                MemoryPersistence pinned = new MemoryPersistence(world::time);
                world.add(new NodeId("lb-" + i), host -> new Node(host, pinned));
            }
            Chaos.scheduleFaults(world, random.nextInt(8), 5 * UPDATE_GAP_MS);
            Map<Key, Optional<Endpoint>> latest = new HashMap<>();
            for (int step = 0; step < 5; step++) {
                for (int client = 0; client < CLIENTS; client++) {
                    updateRandomly(
                            world,
                            new Key(
                                    7,
                                    Cidr.parse(client % 2 == 0 ? "192.0.2." + client : "2001:db8:" + client + "::/64")),
                            latest);
                }
                world.run(UPDATE_GAP_MS);
            }

            world.healAndRun(10_000);
            for (NodeId id : world.allNodes()) {
                latest.forEach(
                        (key, server) -> assertThat(table(world, id).get(key).flatMap(PersistenceEntry::server))
                                .as("%s on %s", key, id)
                                .isEqualTo(server));
            }
            // After the timeout, the entries must have expired on all nodes.
            world.run(TIMEOUT.toMillis());
            world.allNodes()
                    .forEach(id -> assertThat(latest.keySet())
                            .allMatch(key -> table(world, id).get(key).isEmpty()));
        });
    }

    /** Half of the time, sets or clears the client's session persistence entry on a random node. */
    private static void updateRandomly(World world, Key key, Map<Key, Optional<Endpoint>> latest) {
        List<NodeId> running = List.copyOf(world.running());
        if (running.isEmpty() || world.random().nextBoolean()) {
            return;
        }
        MemoryPersistence table = table(world, running.get(world.random().nextInt(running.size())));
        if (table.get(key).isPresent() && world.random().nextInt(3) == 0) {
            table.clear(List.of(table.get(key).get()));
            latest.put(key, Optional.empty());
        } else {
            Endpoint server = Endpoint.of("10.0.0." + (1 + world.random().nextInt(3)), 21);
            table.bind(key, server, TIMEOUT);
            latest.put(key, Optional.of(server));
        }
    }

    private static MemoryPersistence table(World world, NodeId id) {
        return ((Node) world.process(id).orElseThrow()).table;
    }
}
