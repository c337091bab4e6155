// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.Takeover.Step;
import io.weir.engine.DataplaneException;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Tests restarting Weir with a different connection limit while the data path keeps running. */
@LabTest
class TakeoverLimitTest extends TakeoverFixture {

    @Test
    @Order(1)
    void the_connection_limit_cannot_be_lowered_below_the_current_flow_count() throws Exception {
        start(XdpMode.TC);
        for (int i = 0; i < 3; i++) {
            connections.add(lab.new Connection(server, TrafficLab.VIP));
        }
        Settings lowerLimit = lab.settings().withMaxConnections(2);
        assertThatThrownBy(
                        () -> lab.inNamespace("lb", () -> TrafficLab.reopen(lowerLimit, StubPrograms.files(), _ -> {})))
                .isInstanceOf(DataplaneException.class)
                .hasMessage("3 flows are established, but :max-connections is 2: set it to 3 or more,"
                        + " or wait until enough have ended");
        exchange();
        restart(lab.settings().withMaxConnections(3), List.of());
    }

    @Test
    @Order(2)
    void a_restart_can_resize_the_flow_table_after_an_earlier_resize_was_interrupted() throws Exception {
        List<Step> crashSteps = new ArrayList<>(List.of(Step.MADE, Step.COPIED));
        crashAtNextStep(crashSteps, lab.settings().withMaxConnections(2000));
        assertThat(new PinDirectory(lab.pinPath()).sets().isInterrupted()).isTrue();

        Settings settings = lab.settings().withMaxConnections(3000);
        restart(settings, crashSteps);

        try (BpfMap flows = BpfMap.open(lab.pinPath().resolve(Abi.HASH).resolve(MapShape.FLOWS))) {
            assertThat(Sizes.of(settings).of(MapShape.FLOWS))
                    .contains(flows.info().maxEntries());
        }
    }

    @Test
    @Order(3)
    void a_restart_that_crashes_leaves_the_old_connection_limit_in_effect() throws Exception {
        // The new process crashes before it has replaced the BPF programs.
        Settings higherLimit = lab.settings().withMaxConnections(20_000);
        List<Step> crashSteps = new ArrayList<>(List.of(Step.MADE));
        assertThat(crashAtNextStep(crashSteps, higherLimit)).isTrue();
        assertThat(crashSteps).endsWith(Step.COPIED);
        assertThat(limits()).isEqualTo(new Sizes(3000));
        restart(higherLimit, crashSteps);
        assertThat(limits()).isEqualTo(new Sizes(20_000));
    }

    @Test
    @Order(4)
    void the_connection_limit_can_be_lowered_after_deleting_flows() throws Exception {
        detach();
        try (KernelDataplane dataplane =
                lab.inNamespace("lb", () -> lab.open(XdpMode.TC, TrafficLab.VIP, TrafficLab.TARGET))) {
            for (int i = 0; i < 2; i++) {
                try (TrafficLab.Connection connection = lab.new Connection(server, TrafficLab.VIP)) {
                    connection.exchange(1);
                    dataplane.end(ConfirmedFlows.of(dataplane));
                }
            }
        }
        try (KernelDataplane dataplane = lab.inNamespace("lb", () -> TrafficLab.reopen(lab.settings()))) {
            connections.add(lab.new Connection(server, TrafficLab.VIP));
            assertThat(dataplane.counters().expiry().flows()).isEqualTo(3);
        }
        restart(lab.settings().withMaxConnections(2), List.of());
    }

    /** Reads the current connection limits from the BPF settings map. */
    private Sizes limits() {
        try (BpfMap map = BpfMap.open(lab.pinPath().resolve(Abi.HASH).resolve(MapShape.SETTINGS));
                MappedArray memory = map.map()) {
            Sizes sizes = new Sizes(memory.readInt(0, NodeAbi.Settings.MAX_FLOWS.offset()));
            assertThat(memory.readInt(0, NodeAbi.Settings.HIGH_WATERMARK.offset()))
                    .isEqualTo(sizes.highWatermark());
            return sizes;
        }
    }
}
