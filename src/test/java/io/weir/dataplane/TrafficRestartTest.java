package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.net.ServerSocket;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests that connections between real TCP stacks survive restarts. */
@LabTest
class TrafficRestartTest {

    private final TrafficLab lab = new TrafficLab("ts");
    private final Settings settings = lab.settings();

    @AfterEach
    void cleanUp() throws Exception {
        lab.tearDown();
    }

    /**
     * The listener is gone, but a connection still uses its VIP. The restarted node must keep accepting packets for
     * that VIP.
     */
    @Test
    void a_connection_survives_a_restart_even_if_its_listener_was_removed() throws Exception {
        Image.ServiceKey wildcardKey = new Image.ServiceKey(Optional.empty(), 2, 80, 0, Protocol.TCP);
        KernelDataplane first = lab.inNamespace("lb", () -> lab.open(XdpMode.TC, TrafficLab.VIP, TrafficLab.TARGET));
        try (ServerSocket server = lab.listen(TrafficLab.TARGET);
                TrafficLab.Connection connection = lab.new Connection(server, TrafficLab.VIP)) {
            try (first) {
                // Weir keeps its VIPs in a Bloom filter, which it rebuilds at a restart if the filter is saturated.
                // Saturate the filter with a temporary wildcard listener, to check that the rebuild keeps our VIP.
                first.apply(new Write.PutService(wildcardKey, new Image.Service(1, 1, TrafficLab.NO_OPTIONS)));
                first.apply(new Write.RemoveService(wildcardKey));
                first.apply(new Write.RemoveService(
                        new Image.ServiceKey(Optional.of(IpAddress.parse(TrafficLab.VIP)), 0, 80, 0, Protocol.TCP)));
                connection.exchange(1);
            }
            try (KernelDataplane _ = lab.inNamespace("lb", () -> TrafficLab.reopen(settings))) {
                connection.exchange(2);
            }
        }
    }

    @Test
    void a_connection_survives_restarts_that_resize_the_flow_table() throws Exception {
        try (ServerSocket server = lab.listen("10.0.2.2")) {
            KernelDataplane first = lab.inNamespace("lb", () -> lab.open(XdpMode.NATIVE, "10.0.1.1", "10.0.2.2"));
            try (TrafficLab.Connection connection = lab.new Connection(server, "10.0.1.1")) {
                connection.exchange(1);
                first.close();
                connection.exchange(2);
                try (KernelDataplane second =
                        lab.inNamespace("lb", () -> TrafficLab.reopen(settings.withMaxConnections(3000)))) {
                    connection.exchange(3);
                    assertThat(ConfirmedFlows.of(second)).hasSize(1);
                    assertThat(second.flowsOn(1)).isEqualTo(1);
                }
                try (KernelDataplane third =
                        lab.inNamespace("lb", () -> TrafficLab.reopen(settings.withMaxConnections(20_000)))) {
                    connection.exchange(4);
                    connection.disconnect();
                    // Resizing the table must not corrupt the flow counters. They must return to zero when the closed
                    // flow expires.
                    TrafficLab.await(() -> ConfirmedFlows.of(third).isEmpty() && third.flowsOn(1) == 0);
                    TrafficLab.awaitZero(() -> third.counters().expiry().flows());
                }
            }
        }
    }
}
