package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.SourceTable;
import io.weir.flow.FlowRecord;
import io.weir.flow.OwnFlows;
import io.weir.linux.bpf.MapSlices;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;

/** Reads this node's flows for replication to peers. Not thread-safe. */
public final class OwnFlowTable implements OwnFlows {

    private static final Path BOOT = Path.of("/proc/sys/kernel/random/boot_id");

    private final BpfMaps maps;
    private final FlowCommandCodec codec;
    private final Counters counters;
    private final FlowCommands commands;
    private final long table;

    public OwnFlowTable(BpfMaps maps, FlowCommandCodec codec, FlowCommands commands) {
        this.commands = commands;
        this.maps = maps;
        this.codec = codec;
        this.counters = new Counters(maps);
        // The table id must survive a resize, because peers treat a new id as the loss of all flows. So derive it from
        // the target map, which a resize keeps.
        this.table = boot() ^ maps.map(MapShape.TARGETS).info().id();
    }

    @Override
    public Walk walk() {
        return new Slices();
    }

    @Override
    public Optional<FlowRecord> find(FlowRecord flow) {
        return KernelErrors.translate(() -> {
            try (Arena arena = Arena.ofConfined()) {
                return new FlowLookup(maps, arena)
                        .find(flow.client(), flow.vip(), flow.protocol(), OwnFlowTable::isSentToPeers)
                        .map(stored -> codec.flow(stored, counters.jiffies(), SourceTable.reader(maps)))
                        .filter(FlowRecord::isReplicated);
            }
        });
    }

    @Override
    public void probeIdle() {
        KernelErrors.run(() -> commands.runAll(
                List.of(FlowCommandAbi.ORDER_PROBE_ALL),
                (work, command) -> FlowCommandAbi.FlowOrder.WORK.set(command, work)));
    }

    @Override
    public long count() {
        return KernelErrors.translate(() -> counters.expiry().flows());
    }

    @Override
    public long lost() {
        return KernelErrors.translate(counters::eventsLost);
    }

    @Override
    public long table() {
        return table;
    }

    private static long boot() {
        try {
            UUID id = UUID.fromString(Files.readString(BOOT).strip());
            return id.getMostSignificantBits() ^ id.getLeastSignificantBits();
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /**
     * Whether to replicate a flow. Timed-out UDP flows are excluded, because the peers already regard them as closed.
     * If such a flow becomes active again, the peers receive it as a new flow.
     */
    private static boolean isSentToPeers(StoredFlow stored) {
        FlowState state = stored.state();
        return state.isConfirmed() && (state != FlowState.SILENT || stored.protocol() != Protocol.UDP.number());
    }

    private final class Slices implements Walk {
        private final MapSlices slices = FlowTable.slices(maps.map(MapShape.FLOWS));
        private final StoredFlow stored = new StoredFlow();

        @Override
        public boolean next(Consumer<FlowRecord> consumer) {
            return KernelErrors.translate(() -> {
                if (!slices.hasNext()) {
                    return false;
                }
                long now = counters.jiffies();
                IntFunction<IpAddress> sources = SourceTable.reader(maps);
                Predicate<StoredFlow> visitor = record -> {
                    if (isSentToPeers(record)) {
                        FlowRecord flow = codec.flow(record, now, sources);
                        if (flow.isReplicated()) {
                            consumer.accept(flow);
                        }
                    }
                    return true;
                };
                slices.next((key, bucket) -> stored.each(key, bucket, visitor));
                return slices.hasNext();
            });
        }

        @Override
        public void close() {
            slices.close();
        }
    }
}
