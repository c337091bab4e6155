// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.dataplane.abi.BaseAbi;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.lang.foreign.MemorySegment;

/** One flow record. Its memory segments point into a copy of the flow table's bucket. */
record StoredRecord(int slot, MemorySegment flow, MemorySegment addresses) {

    int getInt(Field field) {
        return field.getInt(flow);
    }

    Family family() {
        return getInt(FlowAbi.Flow.FAMILY) == BaseAbi.FAMILY_V4 ? Family.V4 : Family.V6;
    }

    private IpAddress address(Family family, Field v4Field, Field v6Field) {
        return family == Family.V4
                ? new IpAddress(Family.V4, 0, v4Field.get(flow))
                : Addresses.get(v6Field, addresses, Family.V6);
    }

    IpAddress client() {
        return address(family(), FlowAbi.Flow.CLIENT, FlowAbi.FlowAddresses.CLIENT);
    }

    IpAddress vip() {
        return address(family(), FlowAbi.Flow.VIP, FlowAbi.FlowAddresses.VIP);
    }

    IpAddress target() {
        boolean isCrossFamily = (getInt(FlowAbi.Flow.MODE) & FlowAbi.MODE_CROSS_FAMILY) != 0;
        return address(
                isCrossFamily ? CrossFamilyConnection.otherFamily(family()) : family(),
                FlowAbi.Flow.ADDRESS,
                FlowAbi.FlowAddresses.TARGET);
    }

    /** The lookup key (addresses, ports and protocol) of the packets that the client sends. */
    Tables.Key forwardKey() {
        return new Tables.Key(
                client(),
                getInt(FlowAbi.Flow.CLIENT_PORT),
                vip(),
                getInt(FlowAbi.Flow.VIP_PORT),
                getInt(FlowAbi.Flow.PROTOCOL));
    }

    /** The lookup key (addresses, ports and protocol) of the packets that the target sends. */
    Tables.Key replyKey() {
        return new Tables.Key(
                target(),
                getInt(FlowAbi.Flow.PORT),
                client(),
                getInt(FlowAbi.Flow.CLIENT_PORT),
                getInt(FlowAbi.Flow.PROTOCOL));
    }
}
