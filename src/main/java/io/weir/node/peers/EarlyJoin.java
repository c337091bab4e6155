// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.Membership;
import io.weir.linux.files.LineFile;
import io.weir.node.host.RuntimeFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Limits the harm of a start that fails after the node has joined its cluster.
 *
 * <p>To save time, a node joins and copies its peers' connections while the kernel verifies the BPF programs. If the
 * start then fails, the node sends no leave message, so that the peers report it as dead. Later starts join only after
 * the attach. Otherwise a node that systemd restarts in a loop would keep the peers' drains from completing.
 */
public final class EarlyJoin {

    private final Membership membership;
    private final LineFile marker;

    public EarlyJoin(Membership membership, Path pinPath) {
        this.membership = membership;
        this.marker = RuntimeFile.EARLY_JOIN.of(pinPath);
        // Even a start that joins after the attach can still fail, for example if another process takes the admin port.
        membership.setAnnouncesLeave(false);
    }

    /** Runs {@code join}, unless an earlier start has joined early and then failed. */
    public void runIfAllowed(Runnable join) {
        if (!Files.exists(marker.path()) && marker.tryWrite(List.of(), "this node joins its cluster a little later")) {
            // A peer may send a newer revision, which this node must not apply before its programs are attached.
            membership.configs().holdFrames();
            join.run();
        }
    }

    /** Call this when the start can no longer fail, whether or not the node has joined early. */
    public void onStarted() {
        membership.setAnnouncesLeave(true);
        marker.remove();
    }
}
