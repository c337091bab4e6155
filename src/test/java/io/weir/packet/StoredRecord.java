// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.dataplane.abi.BaseAbi;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.lang.foreign.MemorySegment;

/** One flow record. Its memory segments point into a copy of the flow table's bucket. */
record StoredRecord(int place, MemorySegment flow, MemorySegment addresses) {

    int number(Field field) {
        return field.getInt(flow);
    }

    Family family() {
        return number(FlowAbi.Flow.FAMILY) == BaseAbi.FAMILY_V4 ? Family.V4 : Family.V6;
    }

    private IpAddress address(Family family, Field word, Field whole) {
        return family == Family.V4
                ? new IpAddress(Family.V4, 0, word.get(flow))
                : Addresses.get(whole, addresses, Family.V6);
    }

    IpAddress client() {
        return address(family(), FlowAbi.Flow.CLIENT, FlowAbi.FlowAddresses.CLIENT);
    }

    IpAddress vip() {
        return address(family(), FlowAbi.Flow.VIP, FlowAbi.FlowAddresses.VIP);
    }

    IpAddress target() {
        boolean crosses = (number(FlowAbi.Flow.MODE) & FlowAbi.MODE_CROSS_FAMILY) != 0;
        return address(
                crosses ? Crossing.other(family()) : family(), FlowAbi.Flow.ADDRESS, FlowAbi.FlowAddresses.TARGET);
    }

    /** The lookup key (addresses, ports and protocol) of the packets that the client sends. */
    Tables.Key asked() {
        return new Tables.Key(
                client(),
                number(FlowAbi.Flow.CLIENT_PORT),
                vip(),
                number(FlowAbi.Flow.VIP_PORT),
                number(FlowAbi.Flow.PROTOCOL));
    }

    /** The lookup key (addresses, ports and protocol) of the packets that the target sends. */
    Tables.Key answered() {
        return new Tables.Key(
                target(),
                number(FlowAbi.Flow.PORT),
                client(),
                number(FlowAbi.Flow.CLIENT_PORT),
                number(FlowAbi.Flow.PROTOCOL));
    }
}
