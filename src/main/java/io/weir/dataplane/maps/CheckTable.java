// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowAbi.Check;
import io.weir.dataplane.abi.Tunnel;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.lang.foreign.MemorySegment;
import java.util.Optional;

/** Tells the data path which connections are DSR health checks. Thread-safe. */
public record CheckTable(BpfMap checks) {

    /**
     * Makes a health check reach its target by direct server return, as client traffic does. See {@code
     * bpf/output/check.h}.
     *
     * @param client the source address to use if the target and the VIP differ in IP version
     */
    public void put(
            int localPort, Endpoint target, IpAddress vip, DirectReturn directReturn, Optional<IpAddress> client) {
        MemorySegment key = FlowAbi.CheckKey.LAYOUT.allocate();
        FlowAbi.CheckKey.OWN_PORT.set(key, localPort);
        FlowAbi.CheckKey.PORT.set(key, target.port());
        MemorySegment check = Check.LAYOUT.allocate();
        Addresses.write(check, Check.VIP, Check.FAMILY, vip);
        Addresses.write(check, Check.TARGET, target.address());
        client.ifPresent(address -> Addresses.write(check, Check.CLIENT, address));
        Check.TUNNEL.set(check, Tunnel.of(directReturn, target.address()));
        checks.put(key, check);
    }
}
