// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.upgrade.Takeover.Step;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.engine.image.Write;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests a TCP handshake that overlaps a resize of the flow table:
 *
 * <ol>
 *   <li>The client sends its SYN.
 *   <li>Weir copies the flows to the new table.
 *   <li>The handshake completes.
 *   <li>Weir copies the flows that the first copy missed.
 * </ol>
 */
@LabTest
class TableCopyHandshakeTest extends TakeoverFixture {

    private static final int TIMEOUT_MS = 10_000;
    private static final int PROXY_HEADER_BYTES = 28;
    private static final byte[] DATA = new byte[100];

    private SocketChannel client;
    private Socket accepted;

    @AfterEach
    void closeSockets() throws IOException {
        client.close();
        accepted.close();
    }

    @Test
    void a_proxy_protocol_connection_loses_no_data_during_a_flow_table_resize() throws Exception {
        lab.inNamespace("lb", this::open).close();

        Settings resized = lab.settings().withMaxConnections(50_000);
        try (KernelDataplane dataplane = lab.inNamespace("lb", () -> TrafficLab.reopen(resized, this::sendAfter))) {
            assertThat(accepted.getInputStream().readNBytes(DATA.length)).isEqualTo(DATA);
            assertThat(dataplane.flowsOn(1)).isEqualTo(1);
        }
    }

    private KernelDataplane open() {
        KernelDataplane dataplane = lab.open(XdpMode.TC, TrafficLab.VIP, TrafficLab.TARGET);
        Image.Service service = new Image.Service(
                1, 1, KernelDataplaneFixture.serviceOptions(Set.of(Flag.HAS_VIP, Flag.PROXY_V2), Duration.ZERO));
        dataplane.read().services().keySet().forEach(key -> dataplane.apply(new Write.PutService(key, service)));
        return dataplane;
    }

    private void sendAfter(Step step) {
        try {
            if (step == Step.MADE) {
                lab.run("target", "ip route add blackhole 10.0.1.2");
                client = lab.inNamespace("client", SocketChannel::open);
                client.configureBlocking(false);
                client.connect(new InetSocketAddress(TrafficLab.VIP, 80));
            } else if (step == Step.COPIED) { // let the target answer the retransmitted SYN
                lab.run("target", "ip route del blackhole 10.0.1.2");
                server.setSoTimeout(TIMEOUT_MS);
                accepted = server.accept();
                accepted.setSoTimeout(TIMEOUT_MS);
                accepted.getInputStream().skipNBytes(PROXY_HEADER_BYTES);
                client.configureBlocking(true);
                client.finishConnect();
            } else if (step == Step.EXPIRY) {
                // This data is dropped, because its flow has not reached the new flow table yet.
                client.socket().getOutputStream().write(DATA);
                // The target closes its side. Weir must not make this FIN acknowledge the data that was dropped above.
                accepted.shutdownOutput();
            }
        } catch (Exception e) {
            throw new AssertionError("the traffic has failed after the step " + step, e);
        }
    }
}
