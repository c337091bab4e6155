// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.flows;

import static io.weir.dataplane.abi.FlowAbi.FLOW_DELETED;
import static io.weir.dataplane.abi.FlowAbi.FLOW_FIN_CLIENT;
import static io.weir.dataplane.abi.FlowAbi.FLOW_RESET;
import static io.weir.dataplane.abi.FlowAbi.FLOW_TIMED_OUT;
import static io.weir.dataplane.abi.FlowAbi.MODE_DSR;
import static io.weir.dataplane.abi.FlowAbi.MODE_NAT;
import static io.weir.dataplane.abi.StoredFlow.BOTH_FINS;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.stats.FlowEvent.Ending;
import org.junit.jupiter.api.Test;

class FlowEndingTest {

    @Test
    void deleting_the_record_of_a_closed_connection_does_not_change_how_the_connection_ended() {
        assertThat(FlowEvents.ending(FLOW_DELETED | FLOW_RESET, MODE_NAT)).isEqualTo(Ending.RESET);
        assertThat(FlowEvents.ending(FLOW_DELETED | BOTH_FINS, MODE_NAT)).isEqualTo(Ending.FIN);
    }

    @Test
    void a_half_closed_connection_can_still_end_by_deletion() {
        assertThat(FlowEvents.ending(FLOW_DELETED | FLOW_FIN_CLIENT, MODE_NAT)).isEqualTo(Ending.DELETED);
        assertThat(FlowEvents.ending(FLOW_DELETED | BOTH_FINS, MODE_DSR)).isEqualTo(Ending.DELETED);
        assertThat(FlowEvents.ending(BOTH_FINS, MODE_DSR)).isEqualTo(Ending.FIN);
    }

    @Test
    void a_connection_that_weir_resets_for_being_idle_ends_by_timeout() {
        assertThat(FlowEvents.ending(FLOW_DELETED | FLOW_TIMED_OUT, MODE_NAT)).isEqualTo(Ending.TIMEOUT);
    }
}
