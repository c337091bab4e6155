// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.weir.dataplane.upgrade.Takeover.Step;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.engine.image.Write;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests connections that open while the flow table is being resized:
 *
 * <ol>
 *   <li>Weir copies the existing flows to the new table.
 *   <li>A connection opens. Its flow is stored only in the old table.
 *   <li>Weir switches to new BPF programs, which use the new table. They cannot find that flow yet.
 *   <li>Weir copies the missing flow in a second pass.
 * </ol>
 */
@LabTest
class TableCopyTrafficTest extends TakeoverFixture {

    private static final int DATA = 9;

    private String clientRole;
    private Optional<String> sourceAtServer;
    private TrafficLab.Connection upload;
    private TrafficLab.Connection download;

    @ParameterizedTest(name = "full NAT: {0}, VIP: {1}, {2}, from: {3}")
    @CsvSource({
        "false, true, NATIVE, client",
        "false, false, TC, client",
        "true, true, TC, client",
        "true, false, NATIVE, client",
        "false, true, NATIVE, lb"
    })
    void connections_that_open_during_a_flow_table_resize_survive(
            boolean isFullNat, boolean hasVip, XdpMode mode, String role) throws Exception {
        clientRole = role;
        detach();
        lab.inNamespace("lb", () -> open(isFullNat, hasVip, mode)).close();
        sourceAtServer = isFullNat ? Optional.of("10.0.2.1") : Optional.empty();
        connect();

        Settings resized = lab.settings().withMaxConnections(50_000);
        try (KernelDataplane dataplane = lab.inNamespace("lb", () -> TrafficLab.reopen(resized, this::sendAfter))) {
            assertThat(upload.receiveAtServer()).isEqualTo(DATA);
            assertThat(download.receiveAtClient()).isEqualTo(DATA);
            exchange();
            assertThat(dataplane.counters().open(1, 1)).isEqualTo(4);
        }
    }

    /** The client connects to a local server on port 80 before Weir starts to listen on that port. */
    @Test
    void a_flow_table_resize_does_not_disturb_connections_to_a_server_on_the_same_host() throws Exception {
        clientRole = "client";
        detach();
        try (ServerSocket localServer = lab.inNamespace("lb", () -> new ServerSocket(80))) {
            connections.add(lab.new Connection(localServer, TrafficLab.VIP));
        }
        lab.inNamespace("lb", () -> open(false, false, XdpMode.NATIVE)).close();

        lab.inNamespace(
                        "lb",
                        () -> TrafficLab.reopen(
                                lab.settings().withMaxConnections(50_000),
                                step -> assertThatCode(this::exchange)
                                        .as("after %s", step)
                                        .doesNotThrowAnyException()))
                .close();
    }

    /**
     * A resize pauses flow expiry, and drops some TCP replies during the pause. So the pause must end even if the
     * resize fails.
     */
    @Test
    void a_failed_flow_table_resize_does_not_leave_flow_expiry_paused() throws Exception {
        start(XdpMode.TC);
        List<Step> steps = new ArrayList<>(List.of(Step.MADE));

        crashAtNextStep(steps, lab.settings().withMaxConnections(50_000));

        assertThat(steps).endsWith(Step.COPIED);
        assertThat(expiryPausedUntil()).isZero();
    }

    private KernelDataplane open(boolean isFullNat, boolean hasVip, XdpMode mode) {
        KernelDataplane dataplane = lab.open(mode, TrafficLab.VIP, TrafficLab.TARGET);
        dataplane.read().services().keySet().forEach(key -> dataplane.apply(new Write.RemoveService(key)));
        Set<Flag> flags = EnumSet.of(hasVip ? Flag.HAS_VIP : Flag.LOCAL);
        if (isFullNat) {
            flags.add(Flag.FULL_NAT);
        }
        Image.ServiceKey listener = hasVip
                ? new Image.ServiceKey(Optional.of(IpAddress.parse(TrafficLab.VIP)), 0, 80, 0, Protocol.TCP)
                : new Image.ServiceKey(
                        Optional.empty(), NetworkInterfaces.index("front").orElseThrow(), 80, 0, Protocol.TCP);
        dataplane.apply(new Write.PutService(
                listener, new Image.Service(1, 1, KernelDataplaneFixture.serviceOptions(flags, Duration.ZERO))));
        if (clientRole.equals("lb")) {
            dataplane.apply(new Write.Attach(
                    "lo", new Image.Hook(NetworkInterfaces.index("lo").orElseThrow(), XdpMode.TC)));
        }
        return dataplane;
    }

    private void sendAfter(Step step) {
        try {
            if (step == Step.COPIED) {
                upload = connect();
                download = connect();
            } else if (step == Step.EXPIRY) { // the new BPF programs run, but do not know these two flows yet
                upload.sendToServer(DATA);
                download.sendToClient(DATA);
                connect(); // in full NAT, this connection must not get the source port of either flow
            }
        } catch (Exception e) {
            throw new AssertionError("the traffic has failed after the step " + step, e);
        }
    }

    private TrafficLab.Connection connect() throws Exception {
        TrafficLab.Connection connection = lab.new Connection(clientRole, server, TrafficLab.VIP, sourceAtServer);
        connections.add(connection);
        connection.exchange(7);
        return connection;
    }
}
