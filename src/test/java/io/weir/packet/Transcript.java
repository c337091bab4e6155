// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.dataplane.flows.FlowEvents;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.stats.RawEvent;
import io.weir.stats.Reason;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/**
 * Records what a data path has done, as text that two runs can compare. Leaves out whatever is random: NAT source ports,
 * the IPv4 identification of a new header, and times below a second.
 */
final class Transcript implements AutoCloseable {

    /** Matches the source ports from {@link Modes#FIRST_PORT} on. */
    private static final String NAT_PORT = "\\b6[1-4]\\d{3}\\b";

    private static final int IPV4_ID_OFFSET = 18;
    private static final int IPV4_CHECKSUM_OFFSET = 24;

    /** Omits "probes": the fast path cancels a flow's keepalive probes only when it renews the next hop. */
    private static final List<String> FLOW_FIELDS = List.of("flags", "target", "port", "mode", "source", "answered");

    final List<String> entries = new ArrayList<>();
    private final DataPath path;
    private final FlowEvents events;

    Transcript(DataPath path) {
        this.path = path;
        this.events = new FlowEvents(path.objects().map(MapShape.EVENTS), new Jiffies(Setup.HZ));
    }

    void addPacket(RandomClient.Arrival arrival, DataPath.Result result) {
        StringBuilder entry = new StringBuilder("from " + arrival.side() + ": " + describe(arrival.frame(), true));
        entry.append("\n").append(result.verdict());
        if (result.verdict() != Hook.Verdict.DROPPED) {
            boolean hasNewHeader =
                    !FrameHeaders.isIpv4(arrival.frame()) || result.frame().length != arrival.frame().length;
            entry.append(": ").append(describe(result.frame(), !hasNewHeader));
        }
        events.read(event -> entry.append("\n").append(describe(event)), Integer.MAX_VALUE);
        entries.add(entry.toString());
    }

    /** Adds the counters and the contents of the tables. */
    void addState() {
        Counters counters = path.counters();
        // If XDP leaves a reply from the wrong interface to TC, both programs may count it.
        counters.reasons().remove(Reason.REPLY_UNPROVEN);
        List<String> lines = new ArrayList<>(List.of(counters.toString()));
        lines.addAll(flows());
        lines.addAll(storedClients());
        lines.addAll(loads());
        BpfMap turns = path.objects().map(MapShape.TURNS);
        lines.add("round robin: "
                + BpfObjectCache.usedIndices(turns)
                        .mapToObj(index -> turns.get(index).get(ValueLayout.JAVA_LONG_UNALIGNED, 0))
                        .toList());
        entries.add(String.join("\n", lines));
    }

    private List<String> flows() {
        long now = path.tables().now();
        List<String> flows = new ArrayList<>();
        path.tables().forEachRecord(record -> {
            Tables.State state = Tables.State.values()[record.getInt(FlowAbi.Flow.STATE)];
            // An ended flow only waits to be freed. The fast path hides it earlier than the slow path does.
            if (state == Tables.State.REPLACED) {
                return;
            }
            StringBuilder flow = new StringBuilder(record.forwardKey() + " " + state);
            FLOW_FIELDS.forEach(name -> flow.append(
                    ", " + name + " " + Layout.of("flow").field(name).get(record.flow())));
            if (record.getInt(FlowAbi.Flow.PROTOCOL) == Transport.TCP) { // UDP keeps a time in this field
                flow.append(", acknowledgment " + record.getInt(FlowAbi.Flow.ACKNOWLEDGMENT));
            }
            flow.append(", idle " + (int) (now - FlowAbi.Flow.SEEN.get(record.flow())) / Setup.HZ);
            flow.append(", age " + (int) (now - FlowAbi.Flow.CREATED.get(record.flow())) / Setup.HZ);
            flows.add(flow.toString());
        });
        flows.sort(null);
        return flows;
    }

    private List<String> storedClients() {
        List<String> clients = new ArrayList<>();
        int targetBytes = PoolAbi.Persistence.SINCE.offset();
        path.objects()
                .map(MapShape.PERSISTENCE)
                .forEach((key, value) -> clients.add("stored " + hex(key.toArray(ValueLayout.JAVA_BYTE)) + " with "
                        + hex(value.asSlice(0, targetBytes).toArray(ValueLayout.JAVA_BYTE))));
        clients.sort(null);
        return clients;
    }

    /** Returns the counts that least connections and connection limits use. */
    private List<String> loads() {
        List<String> lines = new ArrayList<>();
        try (MappedArray loads = path.objects().map(MapShape.LOADS).map()) {
            for (int target = 0; target < TargetArrays.COUNT; target++) {
                int open =
                        loads.readInt(target, Layout.of("load").field("active").offset());
                int pending =
                        loads.readInt(target, Layout.of("load").field("pending").offset());
                if (open != 0 || pending != 0) {
                    lines.add("target " + target + ": " + open + " open, " + pending + " pending");
                }
            }
        }
        return lines;
    }

    private static String describe(RawEvent event) {
        String change = switch (event.change()) {
            // The handshake's duration is omitted. TC does not time a SYN that XDP has already recorded.
            case RawEvent.Opening opening -> opening.promoted() ? "taken over" : "opened";
            case RawEvent.End end -> "ended by " + end.ending() + ", " + end.totals();
            case RawEvent.FlagsChanged changed -> "has flags " + changed.flags();
            default -> event.change().toString();
        };
        return "event: %s to %s, proxy %d, target %d, %s: %s"
                .formatted(event.client(), event.vip(), event.proxy(), event.target(), event.directReturn(), change)
                .replaceAll(NAT_PORT, "NAT");
    }

    private static String describe(byte[] frame, boolean keepsIdentification) {
        ByteBuffer masked = ByteBuffer.wrap(frame.clone());
        if (FrameHeaders.isIpv4(frame)) {
            masked.putShort(IPV4_CHECKSUM_OFFSET, (short) 0);
            masked.putShort(IPV4_ID_OFFSET, keepsIdentification ? masked.getShort(IPV4_ID_OFFSET) : 0);
        }
        // An ICMP error can quote a NAT source port, so only its headers are compared.
        boolean isIcmp = Dissector.describe(frame).contains("icmp type");
        FrameHeaders.of(frame).ifPresent(headers -> maskSourcePort(masked, headers));
        String headers = Dissector.describe(masked.array())
                .replaceAll("\n\\[.*", "")
                .replaceAll(NAT_PORT, "NAT")
                .replace('\n', ' ');
        return headers + ", wrong checksums " + Dissector.wrongChecksums(frame)
                + (isIcmp ? "" : "\n" + hex(masked.array()));
    }

    private static void maskSourcePort(ByteBuffer frame, FrameHeaders headers) {
        for (int offset : List.of(headers.offset(), headers.offset() + 2)) {
            frame.putChar(offset, (char) Math.min(frame.getChar(offset), Modes.FIRST_PORT));
        }
        boolean isUdp = headers.protocol() == Transport.UDP;
        int checksum = headers.offset() + (isUdp ? 6 : 16);
        frame.putChar(checksum, (char) (isUdp && frame.getChar(checksum) == 0 ? 0 : 1));
    }

    private static String hex(byte[] bytes) {
        return HexFormat.of().formatHex(bytes);
    }

    @Override
    public void close() {
        events.close();
    }
}
