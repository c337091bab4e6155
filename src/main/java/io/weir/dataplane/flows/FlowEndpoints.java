// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.DiagnosisAbi.FlowEnds;
import io.weir.dataplane.abi.Field;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.Reason;
import java.lang.foreign.MemorySegment;
import java.time.Instant;
import java.util.Optional;

/** Reads a connection's client, VIP and target from a C {@code struct flow_ends}, without copying the memory. */
record FlowEndpoints(MemorySegment struct) {

    IpAddress.Family family() {
        return Addresses.family(FlowEnds.FAMILY.getInt(struct));
    }

    Protocol protocol() {
        return Protocol.ofNumber(FlowEnds.PROTOCOL.getInt(struct));
    }

    Flow.Peer client() {
        return Addresses.peer(struct, FlowEnds.CLIENT, FlowEnds.CLIENT_PORT, family());
    }

    Flow.Peer vip() {
        return Addresses.peer(struct, FlowEnds.VIP, FlowEnds.VIP_PORT, family());
    }

    Optional<Flow.Peer> target() {
        IpAddress.Family family = Addresses.family(FlowEnds.TARGET_FAMILY.getInt(struct));
        return FlowEnds.TARGET_PORT.getInt(struct) == 0
                ? Optional.empty()
                : Optional.of(Addresses.peer(struct, FlowEnds.TARGET, FlowEnds.TARGET_PORT, family));
    }

    Optional<Integer> proxy() {
        return Optional.of(FlowEnds.PROXY.getInt(struct)).filter(number -> number != DiagnosisAbi.NO_PROXY);
    }

    /** Reads a reason code from {@code field}; empty for {@code NONE}. */
    Optional<Reason> reason(Field field) {
        return Optional.of(Reason.values()[field.getInt(struct)]).filter(reason -> reason != Reason.NONE);
    }

    /** Reads a monotonic timestamp, and converts it to wall-clock time. */
    Instant time(Field field) {
        return Instant.now().plusNanos(field.get(struct) - System.nanoTime());
    }
}
