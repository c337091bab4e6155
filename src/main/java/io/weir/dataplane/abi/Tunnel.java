// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.abi;

import io.weir.model.DirectReturn;
import io.weir.model.IpAddress;
import java.util.Optional;

/** Encodes a {@code struct tunnel} as an int. 0 means no tunnel. */
public final class Tunnel {

    private static final int PORT_SHIFT = Byte.SIZE * FlowAbi.Tunnel.PORT.offset();
    private static final int FAMILY_SHIFT = Byte.SIZE * FlowAbi.Tunnel.FAMILY.offset();

    private static final int SOURCE_SHIFT = Byte.SIZE * FlowAbi.Tunnel.SOURCE.offset();

    private Tunnel() {}

    /**
     * Encodes the tunnel to a target. The outer source address is left unset, so the data path takes it from the route.
     */
    public static int of(DirectReturn directReturn, IpAddress target) {
        return directReturn.isTunnel()
                ? directReturn.guePort() << PORT_SHIFT | Addresses.number(target.family()) << FAMILY_SHIFT
                : 0;
    }

    /** Returns the index of the tunnel's source address in the BPF map {@code sources}. */
    public static int source(int tunnel) {
        return tunnel >> SOURCE_SHIFT & 0xff;
    }

    /** Returns the address family of the tunnel's target. Do not pass 0, which means "no tunnel". */
    static IpAddress.Family family(int tunnel) {
        return Addresses.family(tunnel >> FAMILY_SHIFT & 0xff);
    }

    public static Optional<DirectReturn> directReturn(int mode, int tunnel) {
        return (mode & FlowAbi.MODE_DSR) == 0
                ? Optional.empty()
                : Optional.of(tunnel == 0 ? DirectReturn.BY_MAC : DirectReturn.tunnel(tunnel >> PORT_SHIFT & 0xffff));
    }
}
