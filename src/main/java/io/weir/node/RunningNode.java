// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import io.weir.model.Desired;
import java.util.List;
import java.util.Optional;

/** A running node. */
public interface RunningNode extends AutoCloseable {

    /** Waits for the first health checks, and tells systemd that the node is ready. The node may be stopped meanwhile. */
    void awaitReady();

    /** What it runs, if it knows better than its file. */
    default Optional<Desired> configuration() {
        return Optional.empty();
    }

    /** The interfaces and how the data path is attached to each, one line each. */
    List<String> attachments();

    /**
     * Handles SIGHUP: opens the log files again after a log rotation, and reloads the configuration file. Does not
     * wait.
     */
    void onHangup();

    /** Stops the node. The data path keeps forwarding, unless the settings say otherwise. */
    @Override
    void close();
}
