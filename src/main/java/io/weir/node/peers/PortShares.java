// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.Membership;
import io.weir.dataplane.KernelDataplane;
import io.weir.engine.Notice.MemberChange;
import io.weir.engine.Notice.MemberNotice;
import io.weir.model.NodeId;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Divides the source ports among the nodes, by the order of their ids. A node that takes over then gives out no port that its peer
 * has just given out, even if it was never told of that connection.
 *
 * <p>Shares change when a node joins, and not when one is gone: the targets still know that node's ports.
 */
public record PortShares(Membership membership, KernelDataplane dataplane) {

    public void changed(MemberNotice notice) {
        if (notice.change() == MemberChange.JOIN || notice.change() == MemberChange.RESTART) {
            SortedSet<NodeId> nodes = new TreeSet<>(membership.present());
            nodes.add(membership.self());
            nodes.add(notice.node());
            dataplane.shareSourcePorts(nodes.headSet(membership.self()).size(), nodes.size());
        }
    }
}
