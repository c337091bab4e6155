// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/**
 * Tests the first setup after installation. The package starts a node without proxies, and the operator then restarts
 * the node with a real configuration.
 */
@LabTest
class FirstSetupTest {

    @Test
    void a_node_is_not_ready_after_its_first_setup_until_it_is_in_sync_with_its_peer() {
        try (Lab lab = new Lab()) {
            Switch lan = new Switch(lab);
            Host first = lan.addHost("lb1", 1);
            Host second = lan.addHost("lb2", 2);
            lab.writeKey("keyring");
            Weir peer = new Weir(first, "lb1");
            Weir weir = new Weir(second, "lb2");
            Program running = peer.begin(clustered(lab, peer, 1));
            Program empty = weir.begin("{:proxies [] :settings {:pin-path \"%s\"}}".formatted(weir.pins()));
            running.await(line -> line.contains(" ready: "));
            long peerReadyAt = System.nanoTime();
            empty.await(line -> line.contains(" ready: "));
            empty.stop();
            // Both nodes have the same id, so one must leave the cluster. If they started within 5 s of each other, a
            // random number would decide which. Wait, so that the result is predictable.
            Await.until(
                    "the peer is more than 5 s old",
                    () -> System.nanoTime() - peerReadyAt > TimeUnit.SECONDS.toNanos(5));

            // The test gives both nodes the same ID, so the second node can never get in sync and must stay not ready.
            weir.begin(clustered(lab, weir, 2)).await(line -> line.contains(" ready: "));

            String check = "sh %s %s || true"
                    .formatted(Path.of("cluster-config/weir-ready").toAbsolutePath(), weir.pins());
            Await.until("the node has found the peer with its id", () -> {
                String answer = second.run(check);
                assertThat(answer).startsWith("not ready: ");
                return answer.startsWith("not ready: this node takes no part in the cluster");
            });
        }
    }

    private static String clustered(Lab lab, Weir weir, int number) {
        return """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                            :default-target [{:ip "192.0.2.21" :port 80}]}]
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections 2000
                            :cluster {:enabled true :node-id "lb" :bind-address "192.0.2.%d" :seeds ["192.0.2.%d:7946"]
                                      :keyring-file "%s"}}}
                """.formatted(weir.pins(), number, 3 - number, lab.file("keyring"));
    }
}
