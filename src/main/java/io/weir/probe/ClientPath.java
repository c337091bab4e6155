// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.DirectReturn;
import io.weir.model.Listen;
import io.weir.model.ProxyProtocol;
import java.util.Optional;

/**
 * The settings that let a health check reach a target in the same way as client traffic.
 *
 * @param header the PROXY protocol header to send first, if any
 * @param dsrRoute the VIP and the encapsulation for direct server return; empty in other modes
 * @param proxy the proxy's name, which is passed to external check commands
 */
record ClientPath(Optional<ProxyProtocol> header, Optional<DsrRoute> dsrRoute, String proxy) {

    record DsrRoute(Listen listen, DirectReturn directReturn) {

        String missingVipText() {
            return "it answers at its own address, but not at the VIP "
                    + listen.address().orElseThrow() + ": it lacks that address"
                    + (directReturn.isTunnel() ? " or the tunnel" : "")
                    + ", or does not listen on it; see weir backend";
        }
    }
}
