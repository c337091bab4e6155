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
    private final Map<Tables.PieceKey, Tables.Piece> pieces = new HashMap<>();
    private final Map<Tables.Key, Tables.Shadow> shadows = new HashMap<>();
    private final BpfMap totalsMap;
    private final long now;

    /** @param now the low 32 bits of the kernel's jiffies, from which ages are computed */
    TablesDecoder(BpfMap totalsMap, long now) {
        this.totalsMap = totalsMap;
        this.now = now;
    }

    void addFlow(StoredRecord record) {
        int state = record.number(FlowAbi.Flow.STATE);
        if (state == SHADOWED) {
            if (shadows.put(record.asked(), shadow(record)) != null) {
                throw new AssertionError("duplicate replica: " + record.asked());
            }
        } else if (isHalfOpen(state)) {
            readHalfOpen(record);
        } else {
            readConfirmed(record);
        }
    }

    void addFragment(MemorySegment key, MemorySegment value) {
        pieces.put(pieceKey(key), piece(value));
    }

    Tables tables() {
        return new Tables(flows, halfOpen, totals, pieces, shadows);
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

    private Tables.Shadow shadow(StoredRecord record) {
        return new Tables.Shadow(
                record.target(),
                record.number(FlowAbi.Flow.PORT),
                FlowRecords.proxy(record.flow()),
                seconds(now - FlowAbi.Flow.CREATED.get(record.flow())));
    }

    /**
     * Adds a flow that is past its handshake to the snapshot. Ended flows (state REPLACED) stay in the table for a
     * while, so a live flow may have the same key. The live flow takes precedence.
     */
    private void readConfirmed(StoredRecord record) {
        boolean gone = record.number(FlowAbi.Flow.STATE) == Tables.State.REPLACED.ordinal();
        Tables.Flow forward = flow(record, false);
        if (gone) {
            flows.putIfAbsent(record.asked(), forward);
            return;
        }
        Tables.Flow other = flows.put(record.asked(), forward);
        if ((other != null && other.state() != Tables.State.REPLACED)
                || flows.put(record.answered(), flow(record, true)) != null) {
            throw new AssertionError("duplicate flow: " + record.asked());
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = FlowAbi.FlowTotals.LAYOUT.allocate(arena);
            totalsMap.lookup(Installation.number(record.place(), arena), value);
            for (int direction = 0; direction < 2; direction++) {
                int recent = (int) (FlowAbi.Flow.RECENT_TOTALS.get(record.flow()) >>> 32 * direction);
                long packets = FlowAbi.FlowTotals.PACKETS.get(value, direction) + (recent >>> 22);
                long bytes = FlowAbi.FlowTotals.BYTES.get(value, direction) + (recent & 0x3fffff);
                if (packets > 0) {
                    totals.put(
                            direction == FlowAbi.DIRECTION_FORWARD ? record.asked() : record.answered(),
                            new Tables.Totals(packets, bytes));
                }
            }
        }
    }

    private void readHalfOpen(StoredRecord record) {
        int state = record.number(FlowAbi.Flow.STATE);
        long idle = now - FlowAbi.Flow.SEEN.get(record.flow()) & 0xffffffffL;
        if (idle > Setup.jiffies(halfOpenSeconds(record, state)) || state == Tables.State.PER_DATAGRAM.ordinal()) {
            // Skip expired flows. Also skip the flows of :per-datagram listeners, because their keys are not unique.
            return;
        }
        boolean tcp = record.number(FlowAbi.Flow.PROTOCOL) == Transport.TCP;
        Tables.HalfOpen value = new Tables.HalfOpen(
                Tables.State.values()[state],
                record.number(FlowAbi.Flow.TARGET),
                FlowRecords.proxy(record.flow()),
                tcp ? record.number(FlowAbi.Flow.ACKNOWLEDGMENT) : 0,
                seconds(idle));
        if (halfOpen.put(record.asked(), value) != null) {
            throw new AssertionError("duplicate half-open flow: " + record.asked());
        }
    }

    private static int halfOpenSeconds(StoredRecord record, int state) {
        if (record.number(FlowAbi.Flow.PROTOCOL) == Transport.UDP) {
            return Setup.UDP_SECONDS;
        }
        boolean lasts = state == Tables.State.GUEST.ordinal()
                || (record.number(FlowAbi.Flow.ANSWERED) & (FlowAbi.ANSWERED_UNPROVEN | ANSWERED_HEADER)) != 0;
        return lasts ? Setup.ESTABLISHED_SECONDS : Setup.SYN_SECONDS;
    }

    private Tables.Flow flow(StoredRecord record, boolean reply) {
        MemorySegment flow = record.flow();
        int flags = record.number(FlowAbi.Flow.FLAGS);
        return new Tables.Flow(
                reply ? record.vip() : record.target(),
                record.number(reply ? FlowAbi.Flow.VIP_PORT : FlowAbi.Flow.PORT),
                reply,
                Tables.State.values()[record.number(FlowAbi.Flow.STATE)],
                record.number(FlowAbi.Flow.TARGET),
                reply ? 0 : FlowRecords.proxy(flow),
                reply ? flags & ~FlowAbi.FLOW_REOPENING : flags,
                seconds(now - FlowAbi.Flow.SEEN.get(flow)),
                seconds(now - FlowAbi.Flow.CREATED.get(flow)));
    }

    /** Converts a difference of jiffies, modulo 2^32, to whole seconds. */
    private static int seconds(long jiffies) {
        return (int) ((jiffies & 0xffffffffL) / Setup.HZ);
    }

    private static Tables.PieceKey pieceKey(MemorySegment key) {
        Family family = FlowAbi.FragmentKey.FAMILY.get(key) == BaseAbi.FAMILY_V4 ? Family.V4 : Family.V6;
        // For IPv4, the 16-bit identification is in the upper half of this 32-bit field.
        int identification = FlowAbi.FragmentKey.IDENTIFICATION.getInt(key);
        return new Tables.PieceKey(
                Addresses.get(FlowAbi.FragmentKey.SOURCE, key, family),
                Addresses.get(FlowAbi.FragmentKey.DESTINATION, key, family),
                family == Family.V4 ? identification >>> 16 : identification,
                FlowAbi.FragmentKey.PROTOCOL.getInt(key));
    }

    private Tables.Piece piece(MemorySegment value) {
        return new Tables.Piece(
                FlowAbi.Fragment.SOURCE_PORT.getInt(value),
                FlowAbi.Fragment.DESTINATION_PORT.getInt(value),
                seconds(now - FlowAbi.Fragment.SEEN.get(value)));
    }
}
