// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.dataplane.abi.BaseAbi;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowRecords;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress.Family;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;

/** Converts the flow records and fragment records of the data path to {@link Tables}. */
final class TablesDecoder {

    /** The bit in {@code flow.answered} that is set once the PROXY header was sent. */
    private static final int ANSWERED_HEADER = 8;

    private static final int SHADOWED = Tables.State.SHADOWED.ordinal();

    private final Map<Tables.Key, Tables.Flow> flows = new HashMap<>();
    private final Map<Tables.Key, Tables.HalfOpen> halfOpen = new HashMap<>();
    private final Map<Tables.Key, Tables.Totals> totals = new HashMap<>();
    private final Map<Tables.FragmentKey, Tables.Fragment> fragments = new HashMap<>();
    private final Map<Tables.Key, Tables.Replica> replicas = new HashMap<>();
    private final BpfMap totalsMap;
    private final long nowJiffies;

    /** @param nowJiffies the low 32 bits of the kernel's jiffies, from which ages are computed */
    TablesDecoder(BpfMap totalsMap, long nowJiffies) {
        this.totalsMap = totalsMap;
        this.nowJiffies = nowJiffies;
    }

    void addFlow(StoredRecord record) {
        int state = record.getInt(FlowAbi.Flow.STATE);
        if (state == SHADOWED) {
            if (replicas.put(record.forwardKey(), replica(record)) != null) {
                throw new AssertionError("duplicate replica: " + record.forwardKey());
            }
        } else if (isHalfOpen(state)) {
            readHalfOpen(record);
        } else {
            readConfirmed(record);
        }
    }

    void addFragment(MemorySegment key, MemorySegment value) {
        fragments.put(fragmentKey(key), fragment(value));
    }

    Tables tables() {
        return new Tables(flows, halfOpen, totals, fragments, replicas);
    }

    static boolean isHalfOpen(int state) {
        return switch (Tables.State.values()[state]) {
            case SYN_SENT,
                    SYN_RECEIVED,
                    PICKED_UP,
                    PICKED_UP_FIN,
                    UDP_NEW,
                    UDP_ANSWERED,
                    GUEST,
                    GUEST_CLOSING,
                    PER_DATAGRAM -> true;
            default -> false;
        };
    }

    private Tables.Replica replica(StoredRecord record) {
        return new Tables.Replica(
                record.target(),
                record.getInt(FlowAbi.Flow.PORT),
                FlowRecords.proxy(record.flow()),
                seconds(nowJiffies - FlowAbi.Flow.CREATED.get(record.flow())));
    }

    /** Adds a flow to the snapshot. A live flow overrides an ended flow with the same key. */
    private void readConfirmed(StoredRecord record) {
        boolean isReplaced = record.getInt(FlowAbi.Flow.STATE) == Tables.State.REPLACED.ordinal();
        Tables.Flow forward = flow(record, false);
        if (isReplaced) {
            flows.putIfAbsent(record.forwardKey(), forward);
            return;
        }
        Tables.Flow previous = flows.put(record.forwardKey(), forward);
        if ((previous != null && previous.state() != Tables.State.REPLACED)
                || flows.put(record.replyKey(), flow(record, true)) != null) {
            throw new AssertionError("duplicate flow: " + record.forwardKey());
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = FlowAbi.FlowTotals.LAYOUT.allocate(arena);
            totalsMap.lookup(SetupWriter.intSegment(record.slot(), arena), value);
            for (int direction = 0; direction < 2; direction++) {
                int recent = (int) (FlowAbi.Flow.RECENT_TOTALS.get(record.flow()) >>> 32 * direction);
                long packets = FlowAbi.FlowTotals.PACKETS.get(value, direction) + (recent >>> 22);
                long bytes = FlowAbi.FlowTotals.BYTES.get(value, direction) + (recent & 0x3fffff);
                if (packets > 0) {
                    totals.put(
                            direction == FlowAbi.DIRECTION_FORWARD ? record.forwardKey() : record.replyKey(),
                            new Tables.Totals(packets, bytes));
                }
            }
        }
    }

    private void readHalfOpen(StoredRecord record) {
        int state = record.getInt(FlowAbi.Flow.STATE);
        long idleJiffies = nowJiffies - FlowAbi.Flow.SEEN.get(record.flow()) & 0xffffffffL;
        if (idleJiffies > Setup.jiffies(halfOpenTimeoutSeconds(record, state))
                || state == Tables.State.PER_DATAGRAM.ordinal()) {
            // Skip expired flows. Also skip the flows of :per-datagram listeners, because their keys are not unique.
            return;
        }
        boolean isTcp = record.getInt(FlowAbi.Flow.PROTOCOL) == Transport.TCP;
        Tables.HalfOpen value = new Tables.HalfOpen(
                Tables.State.values()[state],
                record.getInt(FlowAbi.Flow.TARGET),
                FlowRecords.proxy(record.flow()),
                isTcp ? record.getInt(FlowAbi.Flow.ACKNOWLEDGMENT) : 0,
                seconds(idleJiffies));
        if (halfOpen.put(record.forwardKey(), value) != null) {
            throw new AssertionError("duplicate half-open flow: " + record.forwardKey());
        }
    }

    private static int halfOpenTimeoutSeconds(StoredRecord record, int state) {
        if (record.getInt(FlowAbi.Flow.PROTOCOL) == Transport.UDP) {
            return Setup.UDP_SECONDS;
        }
        boolean hasLongTimeout = state == Tables.State.GUEST.ordinal()
                || (record.getInt(FlowAbi.Flow.ANSWERED) & (FlowAbi.ANSWERED_UNPROVEN | ANSWERED_HEADER)) != 0;
        return hasLongTimeout ? Setup.ESTABLISHED_SECONDS : Setup.SYN_SECONDS;
    }

    private Tables.Flow flow(StoredRecord record, boolean isReply) {
        MemorySegment flow = record.flow();
        int flags = record.getInt(FlowAbi.Flow.FLAGS);
        return new Tables.Flow(
                isReply ? record.vip() : record.target(),
                record.getInt(isReply ? FlowAbi.Flow.VIP_PORT : FlowAbi.Flow.PORT),
                isReply,
                Tables.State.values()[record.getInt(FlowAbi.Flow.STATE)],
                record.getInt(FlowAbi.Flow.TARGET),
                isReply ? 0 : FlowRecords.proxy(flow),
                isReply ? flags & ~FlowAbi.FLOW_REOPENING : flags,
                seconds(nowJiffies - FlowAbi.Flow.SEEN.get(flow)),
                seconds(nowJiffies - FlowAbi.Flow.CREATED.get(flow)));
    }

    /** Converts a difference of jiffies, modulo 2^32, to whole seconds. */
    private static int seconds(long jiffies) {
        return (int) ((jiffies & 0xffffffffL) / Setup.HZ);
    }

    private static Tables.FragmentKey fragmentKey(MemorySegment key) {
        Family family = FlowAbi.FragmentKey.FAMILY.get(key) == BaseAbi.FAMILY_V4 ? Family.V4 : Family.V6;
        // For IPv4, the 16-bit identification is in the upper half of this 32-bit field.
        int identification = FlowAbi.FragmentKey.IDENTIFICATION.getInt(key);
        return new Tables.FragmentKey(
                Addresses.get(FlowAbi.FragmentKey.SOURCE, key, family),
                Addresses.get(FlowAbi.FragmentKey.DESTINATION, key, family),
                family == Family.V4 ? identification >>> 16 : identification,
                FlowAbi.FragmentKey.PROTOCOL.getInt(key));
    }

    private Tables.Fragment fragment(MemorySegment value) {
        return new Tables.Fragment(
                FlowAbi.Fragment.SOURCE_PORT.getInt(value),
                FlowAbi.Fragment.DESTINATION_PORT.getInt(value),
                seconds(nowJiffies - FlowAbi.Fragment.SEEN.get(value)));
    }
}
