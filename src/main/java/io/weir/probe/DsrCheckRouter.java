// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Listen;
import java.io.IOException;

/** Makes the data path send a check's connection to the VIP at its target, as it sends the clients' packets in direct server return. */
public interface DsrCheckRouter {

    /** For checks without a data path. They ask the target's own address. */
    DsrCheckRouter NONE = (_, _, _, _) -> {};

    /**
     * Applies to the next connection from this port to the target.
     *
     * @throws IOException if this host cannot ask that VIP
     */
    void put(int ownPort, Endpoint target, Listen listen, DirectReturn directReturn) throws IOException;
}
