package io.weir.dataplane;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.attach.Attachments;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.ConfigTables;
import io.weir.dataplane.maps.Counters;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Image;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiPredicate;

/** Reads a data path from its pinned maps, whether or not a Weir process is running. */
public final class PinnedDataplane implements AutoCloseable {

    private final PinDirectory pins;
    private final Map<String, BpfMap> maps;
    private final ConfigTables tables;

    private PinnedDataplane(PinDirectory pins, Map<String, BpfMap> maps) {
        this.pins = pins;
        this.maps = maps;
        this.tables = new ConfigTables(this::map, false, Set::of);
    }

    /** Returns empty if nothing is pinned. Throws if the pins are unreadable or belong to another Weir version. */
    public static Optional<PinnedDataplane> open(Path pinPath) {
        PinDirectory pins = new PinDirectory(pinPath);
        if (!pins.exists()) {
            return Optional.empty();
        }
        return KernelErrors.translate(() -> {
            Map<String, BpfMap> maps = pins.sets().openCurrent().maps();
            if (maps.isEmpty() && !pins.sets().others().isEmpty()) {
                throw new DataplaneException(
                        "the data path under " + pinPath + " belongs to another version: use that version, or let"
                                + " 'weir run' take it over",
                        0);
            }
            return maps.isEmpty() ? Optional.empty() : Optional.of(new PinnedDataplane(pins, maps));
        });
    }

    /** Reads the installed configuration. Omits the interfaces if they are in another network namespace. */
    public Image read() {
        HostRecord record = new HostRecord(pins.root());
        TcHook tc = new TcHook(record, TcHook.Kind.ofKernel());
        return KernelErrors.translate(() ->
                tables.read(record.otherNamespaceHint().isPresent() ? Map.of() : Attachments.attachedHooks(pins, tc)));
    }

    /** If the data path is attached in another network namespace, returns advice on entering that namespace. */
    public Optional<String> otherNamespaceHint() {
        return KernelErrors.translate(() -> new HostRecord(pins.root()).otherNamespaceHint());
    }

    /** The counters can be read until this object is closed. */
    public Counters counters() {
        return new Counters(this::map);
    }

    /** Visits the flows whose handshake has completed, in no particular order, until the visitor returns false. */
    public void walk(BiPredicate<Flow, Optional<TranslatedSource>> visitor) {
        Optional<BpfMap> marks = Optional.ofNullable(maps.get(MapShape.ROUTE_MARKS));
        KernelErrors.run(() -> new FlowTable(this::map, tables.settings(), marks)
                .walk(tracked -> visitor.test(tracked.flow(), tracked.source())));
    }

    private BpfMap map(String name) {
        BpfMap map = maps.get(name);
        if (map == null) {
            throw new DataplaneException("map " + name + " is not pinned under " + pins.root(), 0);
        }
        return map;
    }

    @Override
    public void close() {
        tables.close();
        maps.values().forEach(BpfMap::close);
    }
}
