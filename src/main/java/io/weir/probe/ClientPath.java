// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.DirectReturn;
import io.weir.model.Listen;
import io.weir.model.ProxyProtocol;
import java.util.Optional;

/**
 * Describes how a health check must connect to reach its target in the same way as the proxy's clients.
 *
 * @param header the PROXY protocol header to send first, if any
 * @param detour for direct server return only: the VIP to check, and how to deliver its packets to the target
 * @param proxy the proxy's name, which is passed to command checks
 */
record ClientPath(Optional<ProxyProtocol> header, Optional<Detour> detour, String proxy) {

    record Detour(Listen listen, DirectReturn directReturn) {

        String missingVipText() {
            return "it answers at its own address, but not at the VIP "
                    + listen.address().orElseThrow() + ": it lacks that address"
                    + (directReturn.isTunnel() ? " or the tunnel" : "")
                    + ", or does not listen on it; see weir backend";
        }
    }
}
