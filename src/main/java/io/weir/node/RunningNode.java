// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import io.weir.model.Desired;
import java.util.List;
import java.util.Optional;

/** The operations that {@code weir run} needs from a running node. */
public interface RunningNode extends AutoCloseable {

    /** Waits for the first health checks, then notifies systemd. Another thread may stop the node meanwhile. */
    void awaitReady();

    /** Returns the active configuration, which can differ from the file; empty if it is not known. */
    Optional<Desired> configuration();

    /** Returns one line for each interface, with the XDP or TC mode in which the data path is attached. */
    List<String> attachments();

    /** Handles SIGHUP: reopens the log files, and requests a reload of the configuration without waiting for it. */
    void onHangup();

    /** Stops the node. The data path keeps forwarding, unless the settings have {@code :on-stop :detach}. */
    @Override
    void close();
}
