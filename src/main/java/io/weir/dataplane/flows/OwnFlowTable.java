package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.Counters;
import io.weir.flow.FlowRecord;
import io.weir.flow.OwnFlows;
import io.weir.linux.bpf.MapSlices;
import io.weir.model.Protocol;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Reads this node's flows for replication to peers. Not thread-safe. */
public final class OwnFlowTable implements OwnFlows {

    private static final Path BOOT_ID_FILE = Path.of("/proc/sys/kernel/random/boot_id");

    private final BpfMaps maps;
    private final FlowCommandCodec codec;
    private final Counters counters;
    private final FlowCommands commands;
    private final long tableId;

    public OwnFlowTable(BpfMaps maps, FlowCommandCodec codec, FlowCommands commands) {
        this.commands = commands;
        this.maps = maps;
        this.codec = codec;
        this.counters = new Counters(maps);
        // Peers take a new table id as the loss of all flows. So derive the id from the target map, which survives a
        // resize of the flow table.
        this.tableId = bootId() ^ maps.map(MapShape.TARGETS).info().id();
    }

    @Override
    public Scan scan() {
        return new SlicedScan();
    }

    @Override
    public Optional<FlowRecord> find(FlowRecord flow) {
        return KernelErrors.translate(() -> {
            try (Arena arena = Arena.ofConfined()) {
                return new FlowLookup(maps, arena)
                        .find(flow.client(), flow.vip(), flow.protocol(), OwnFlowTable::isSentToPeers)
                        .map(stored -> codec.decoder(counters.jiffies(), maps).decode(stored))
                        .filter(FlowRecord::isReplicated);
            }
        });
    }

    @Override
    public void probeIdle(Duration minAge) {
        KernelErrors.run(() -> commands.runAll(List.of(FlowCommandAbi.ORDER_PROBE_ALL), (operation, command) -> {
            FlowCommandAbi.FlowOrder.WORK.set(command, operation);
            FlowCommandAbi.FlowOrder.AGE.setU32(command, codec.toJiffies(minAge.toMillis()));
        }));
    }

    @Override
    public long count() {
        return KernelErrors.translate(() -> counters.expiry().flows());
    }

    @Override
    public long lostEvents() {
        return KernelErrors.translate(counters::eventsLost);
    }

    @Override
    public long tableId() {
        return tableId;
    }

    private static long bootId() {
        try {
            UUID id = UUID.fromString(Files.readString(BOOT_ID_FILE).strip());
            return id.getMostSignificantBits() ^ id.getLeastSignificantBits();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** All flows that are past their handshake are replicated, except UDP flows that have timed out. */
    private static boolean isSentToPeers(StoredFlow stored) {
        FlowState state = stored.state();
        // Skip a timed-out (SILENT) UDP flow, because peers regard it as closed. If the flow becomes active again, it
        // is replicated as a new flow.
        return state.isConfirmed() && (state != FlowState.SILENT || stored.protocol() != Protocol.UDP.number());
    }

    private final class SlicedScan implements Scan {
        /** The number of map reads per batch, chosen so that a batch is at most about one replication frame. */
        private static final int SLICES_PER_BATCH = 4;

        /** If true, the scan is skipped. This is common on a standby node, which stores only its peers' flows. */
        private final boolean hasNoOwnFlows = count() == 0;

        private final MapSlices slices = FlowTable.slices(maps.map(MapShape.FLOWS));
        private final StoredFlow stored = new StoredFlow();

        @Override
        public boolean next(Consumer<FlowRecord> consumer) {
            return KernelErrors.translate(() -> {
                if (hasNoOwnFlows) {
                    return false;
                }
                FlowDecoder decoder = codec.decoder(counters.jiffies(), maps);
                Predicate<StoredFlow> visitor = record -> {
                    if (isSentToPeers(record)) {
                        FlowRecord flow = decoder.decode(record);
                        if (flow.isReplicated()) {
                            consumer.accept(flow);
                        }
                    }
                    return true;
                };
                for (int i = 0; i < SLICES_PER_BATCH && slices.hasNext(); i++) {
                    slices.next((key, bucket) -> stored.forEach(key, bucket, visitor));
                }
                return slices.hasNext();
            });
        }

        @Override
        public void close() {
            slices.close();
        }
    }
}
