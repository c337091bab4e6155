// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.NodeId;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class DisabledReplicationTest {

    private record Link(NodeId peer, FlowKind newestKind, boolean readsCloseFlags, List<byte[]> sent)
            implements PeerLink {
        @Override
        public boolean offer(byte[] frame) {
            return sent.add(frame);
        }
    }

    @Test
    void a_node_tells_its_peers_that_replication_is_off() {
        byte[] silence = FlowFrameWriter.write(FlowFrame.Silence.FRAME);
        Link link = new Link(new NodeId("peer"), FlowKind.PLAIN, true, new ArrayList<>());
        DisabledReplication replication = new DisabledReplication();
        replication.up(link);

        replication.frame(link.peer(), silence);
        assertThat(link.sent()).containsExactly(silence);

        replication.frame(link.peer(), FlowFrameWriter.write(new FlowFrame.SumsRequest(1)));
        assertThat(link.sent()).containsExactly(silence, silence);
    }
}
