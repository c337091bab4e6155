// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Listen;
import java.io.IOException;

/**
 * Routes health checks for direct server return. A check is addressed to the VIP, but delivered to one specific target.
 */
public interface DsrCheckRouter {

    /** A router that does nothing, for use without a data path. Checks then connect to the target's own address. */
    DsrCheckRouter NONE = (_, _, _, _) -> {};

    /**
     * Makes the data path deliver the next connection from local port {@code localPort} to {@code target}. The
     * connection's packets keep the listener's VIP as their destination.
     *
     * @throws IOException if, for example, this host has no suitable source address for the check
     */
    void put(int localPort, Endpoint target, Listen listen, DirectReturn directReturn) throws IOException;
}
