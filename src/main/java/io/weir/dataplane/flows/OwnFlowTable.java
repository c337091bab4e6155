package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.Counters;
import io.weir.flow.FlowRecord;
import io.weir.flow.OwnFlows;
import io.weir.libbpf.BpfMap;
import io.weir.libbpf.MapSlices;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.stats.TrackedFlows.TrackedFlow;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** Reads this node's flows in the form for peers. For one thread. */
public final class OwnFlowTable implements OwnFlows {

    private static final Path BOOT = Path.of("/proc/sys/kernel/random/boot_id");

    private final Function<String, BpfMap> maps;
    private final Jiffies jiffies;
    private final ProxyNames proxies;
    private final Counters counters;
    private final long table;

    /** @param maps the maps by name; the caller closes them */
    public OwnFlowTable(Function<String, BpfMap> maps, Jiffies jiffies, ProxyNames proxies, Counters counters) {
        this.maps = maps;
        this.jiffies = jiffies;
        this.proxies = proxies;
        this.counters = counters;
        // The kernel never gives a map's number to another one, and this map also stays when the flow table is resized.
        this.table = boot() ^ maps.apply(MapShape.TARGETS).info().id();
    }

    /**
     * For programs that are loaded without a node.
     *
     * @param hz what the settings have
     */
    public static OwnFlowTable of(BpfObjects objects, int hz, Supplier<Map<Integer, String>> proxyNames) {
        return new OwnFlowTable(objects::map, new Jiffies(hz), new ProxyNames(proxyNames), new Counters(objects::map));
    }

    @Override
    public Walk walk() {
        return new Slices();
    }

    @Override
    public Optional<FlowRecord> find(FlowRecord flow) {
        return KernelErrors.translate(() -> FlowTable.ofRecordsAlone(maps, jiffies)
                .find(flow.client(), flow.vip(), flow.protocol())
                .filter(OwnFlowTable::isToldOf)
                .map(this::record));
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

    /** Silent datagrams have ended for peers: an event has told them so, and another tells when they go on. */
    private static boolean isToldOf(TrackedFlow tracked) {
        return !tracked.silent() || tracked.flow().protocol() != Protocol.UDP;
    }

    private FlowRecord record(TrackedFlow tracked) {
        Flow flow = tracked.flow();
        return new FlowRecord(
                flow.protocol(),
                flow.client(),
                flow.vip(),
                new Endpoint(
                        flow.target().address(), Optional.empty(), flow.target().port()),
                proxies.name(tracked.proxy()),
                flow.age(),
                flow.idle(),
                flow.splice());
    }

    private final class Slices implements Walk {
        private final MapSlices slices = FlowTable.slices(maps.apply(MapShape.FLOWS));
        private final StoredFlow stored = new StoredFlow();

        @Override
        public boolean next(Consumer<FlowRecord> consumer) {
            return KernelErrors.translate(() -> {
                if (!slices.hasNext()) {
                    return false;
                }
                try (FlowTable.Reader reader =
                        FlowTable.ofRecordsAlone(maps, jiffies).reader()) {
                    Consumer<TrackedFlow> tell = tracked -> consumer.accept(record(tracked));
                    Predicate<StoredFlow> visitor = found -> {
                        reader.read(found).filter(OwnFlowTable::isToldOf).ifPresent(tell);
                        return true;
                    };
                    slices.next((key, bucket) -> stored.each(key.get(ValueLayout.JAVA_INT, 0), bucket, visitor));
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
