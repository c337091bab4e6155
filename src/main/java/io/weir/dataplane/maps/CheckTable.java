// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.libbpf.BpfMap;
import io.weir.model.Encapsulation;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/** The map {@code checks}, see {@code bpf/output/check.h}. For any thread. */
public record CheckTable(BpfMap checks) {

    /** Sends the next connection from this port to the target as a client's packets to the VIP would go. */
    public void put(int ownPort, Endpoint target, IpAddress vip, Encapsulation encapsulation) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = FlowAbi.CheckKey.LAYOUT.allocate(arena);
            FlowAbi.CheckKey.OWN_PORT.set(key, ownPort);
            FlowAbi.CheckKey.PORT.set(key, target.port());
            MemorySegment check = FlowAbi.Check.LAYOUT.allocate(arena);
            Addresses.write(check, FlowAbi.Check.VIP, vip);
            Addresses.write(check, FlowAbi.Check.TARGET, target.address());
            FlowAbi.Check.MODE.set(check, StoredFlow.mode(encapsulation));
            checks.update(key, check);
        }
    }
}
