// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Listen;
import java.io.IOException;

/**
 * Makes the data path deliver a health check to the VIP on a target, just as it delivers client packets in direct
 * server return.
 */
public interface DsrCheckRouter {

    /** A router that does nothing, for use without a data path. Checks then connect to the target's own address. */
    DsrCheckRouter NONE = (_, _, _, _) -> {};

    /**
     * Redirects the next connection from the given local port to the VIP on the target.
     *
     * @throws IOException if this host cannot check that VIP
     */
    void put(int ownPort, Endpoint target, Listen listen, DirectReturn directReturn) throws IOException;
}
