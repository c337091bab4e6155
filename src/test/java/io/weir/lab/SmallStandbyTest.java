// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests a pair whose standby has a smaller flow table than the master. */
@LabTest
class SmallStandbyTest {

    private static final int STANDBY_CAPACITY = 32;

    private final Lab lab = new Lab();
    private final Switch lan = new Switch(lab);
    private final Host client = lan.addHost("client", 10);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void a_standby_without_room_for_the_connections_of_its_peer_reports_a_full_table() throws IOException {
        Backend.start(lan.addHost("web", 21), "web", 80);
        Host masterHost = lan.addHost("lb1", 1);
        Host standbyHost = lan.addHost("lb2", 2);
        masterHost.address("eth0", "192.0.2.80/32");
        Weir master = new Weir(masterHost, "lb1");
        Weir standby = new Weir(standbyHost, "lb2");
        lab.writeKey("keyring");
        List.of(launch(master, 1, 2000), launch(standby, 2, STANDBY_CAPACITY))
                .forEach(node -> node.awaitLine(line -> line.contains(" ready: ")));
        LabAdminClient standbyApi = new LabAdminClient(standbyHost);

        connect(STANDBY_CAPACITY / 2);
        Await.until(
                "the standby has all replicas",
                () -> standbyApi.get("cluster/nodes").at("/lb1/shadows").asInt() == STANDBY_CAPACITY / 2);
        assertThat(status(standby)).doesNotContain("table_full");

        connect(STANDBY_CAPACITY);
        Await.until(
                "the standby reports the full table",
                () -> status(standby)
                        .contains("(table_full): the flow table has no room for some connections of peers"));
        assertThat(status(master)).doesNotContain("table_full");
    }

    private static String status(Weir weir) {
        return String.join("\n", weir.startCommand("status").awaitSuccess());
    }

    private void connect(int connections) throws IOException {
        for (int i = 0; i < connections; i++) {
            lab.autoClose(EchoClient.tcp(client, "192.0.2.80", 80)).requestDetails();
        }
    }

    private Program launch(Weir weir, int number, int capacity) {
        return weir.launch("""
                {:proxies [{:name "web" :mode :full-nat :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                            :default-target "192.0.2.21:80"}]
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections %d :admin-api {:enabled true}
                            :cluster {:enabled true :node-id "lb%d" :bind-address "192.0.2.%3$d" :seeds ["192.0.2.%d:7946"]
                                      :keyring-file "%s"}}}
                """.formatted(weir.pinPath(), capacity, number, 3 - number, lab.file("keyring")));
    }
}
