// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.DiagnosisAbi.Trace;
import io.weir.dataplane.abi.DiagnosisAbi.TraceFilter;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.engine.RefusedException;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.RingBuffer;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.stats.IndexLookup;
import io.weir.stats.Reason;
import io.weir.stats.Reason.Verdict;
import io.weir.stats.diagnosis.Frame;
import io.weir.stats.diagnosis.Inspection;
import io.weir.stats.diagnosis.Inspection.TracedPacket;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;

/** A running packet trace, as shown by {@code weir trace}. The BPF side is {@code bpf/trace.h}. */
final class KernelTrace implements Inspection.Trace {

    /** The data path stops tracing if this process has not read the trace for this long. */
    private static final Duration LEASE = Duration.ofSeconds(3);

    private static final Map<Integer, String> HOOKS = Map.of(
            DiagnosisAbi.TRACE_XDP, "xdp", DiagnosisAbi.TRACE_INGRESS, "tc", DiagnosisAbi.TRACE_EGRESS, "egress");

    private final RingBuffer ring;
    private final SettingsTable settings;
    private final Counters counters;
    private final LongSupplier clock;
    private final IndexLookup names;
    private final long omittedBefore;
    private final Map<Integer, String> interfaces = new HashMap<>();
    private boolean isOpen = true;

    /** @param clock the BPF clock, in jiffies */
    KernelTrace(BpfMaps maps, Inspection.Filter filter, LongSupplier clock, IndexLookup names) {
        this.ring = new RingBuffer(maps.map(MapShape.TRACES));
        this.settings = new SettingsTable(maps.map(MapShape.SETTINGS));
        this.counters = new Counters(maps);
        this.clock = clock;
        this.names = names;
        settings.traceUntil(0); // a process that was killed may have left its trace running
        ring.consume(_ -> {}, Integer.MAX_VALUE);
        // Reset the rate limit for traced packets, because an earlier trace may have used up this second's quota.
        maps.map(MapShape.BUDGETS).put(DiagnosisAbi.BUDGET_TRACE, MemorySegment.ofArray(new long[1]));
        this.omittedBefore = counters.omitted(DiagnosisAbi.BUDGET_TRACE);
        write(filter, maps.map(MapShape.TRACE_FILTERS));
        renewLease();
    }

    private static void write(Inspection.Filter filter, BpfMap filters) {
        MemorySegment struct = TraceFilter.LAYOUT.allocate();
        filter.client().ifPresent(prefix -> {
            byte[] ones = prefix.address().bytes();
            Arrays.fill(ones, (byte) -1);
            Addresses.write(struct, TraceFilter.CLIENT, TraceFilter.FAMILY, prefix.address());
            Addresses.write(
                    struct, TraceFilter.MASK, new Cidr(IpAddress.ofBytes(ones), prefix.prefixLength()).address());
        });
        filter.target().ifPresent(target -> {
            Addresses.write(struct, TraceFilter.TARGET, TraceFilter.TARGET_FAMILY, target.address());
            TraceFilter.TARGET_PORT.set(struct, target.port());
        });
        TraceFilter.PROXY.set(struct, filter.proxy().orElse(DiagnosisAbi.NO_PROXY));
        filters.put(0, struct);
    }

    private void renewLease() {
        settings.traceUntil((clock.getAsLong() + settings.jiffies().of(LEASE)) | 1);
    }

    synchronized boolean isOpen() {
        return isOpen;
    }

    @Override
    public synchronized List<TracedPacket> read() {
        requireOpen();
        renewLease();
        List<TracedPacket> packets = new ArrayList<>();
        ring.consume(record -> packets.add(packet(record)), Integer.MAX_VALUE);
        return packets;
    }

    private void requireOpen() {
        if (!isOpen) {
            throw new RefusedException(RefusedException.Reason.CLOSED, "the node is being stopped");
        }
    }

    private TracedPacket packet(MemorySegment record) {
        FlowEndpoints endpoints = new FlowEndpoints(record);
        int verdict = Trace.VERDICT.getInt(record);
        Optional<Reason> reason = endpoints.reason(Trace.REASON);
        int hook = Trace.HOOK.getInt(record);
        return new TracedPacket(
                endpoints.time(Trace.TIME),
                HOOKS.getOrDefault(hook, ""),
                interfaces.computeIfAbsent(Trace.INTERFACE.getInt(record), KernelTrace::interfaceName),
                endpoints.proxy().flatMap(names::proxy),
                endpoints.client(),
                endpoints.target(),
                verdict(reason.orElse(Reason.NONE), verdict, hook).text(),
                reason.map(Reason::text),
                frame(record, Trace.IN, Trace.LENGTH_IN),
                verdict == DiagnosisAbi.TRACE_DROPPED
                        ? Optional.empty()
                        : Optional.of(frame(record, Trace.OUT, Trace.LENGTH_OUT)));
    }

    private static Verdict verdict(Reason reason, int action, int hook) {
        boolean isSent = action == DiagnosisAbi.TRACE_SENT;
        Verdict byReason = reason.verdict();
        if (byReason != Verdict.FORWARDED && (byReason != Verdict.PASSED_REWRITTEN || !isSent)) {
            return byReason;
        }
        if (action == DiagnosisAbi.TRACE_DROPPED) {
            return Verdict.DROPPED;
        }
        // A packet that passes the egress hook is on its way out, so it counts as forwarded too.
        return isSent || hook == DiagnosisAbi.TRACE_EGRESS ? Verdict.FORWARDED : Verdict.PASSED;
    }

    private static Frame frame(MemorySegment record, Field bytes, Field length) {
        return new Frame(
                record.asSlice(bytes.offset(), bytes.size()).toArray(ValueLayout.JAVA_BYTE), length.getInt(record));
    }

    static String interfaceName(int index) {
        return NetworkInterfaces.name(index).orElse("interface " + index);
    }

    @Override
    public synchronized long omitted() {
        requireOpen();
        return counters.omitted(DiagnosisAbi.BUDGET_TRACE) - omittedBefore;
    }

    @Override
    public synchronized void close() {
        if (isOpen) {
            isOpen = false;
            settings.traceUntil(0);
            settings.close();
            ring.close();
        }
    }
}
