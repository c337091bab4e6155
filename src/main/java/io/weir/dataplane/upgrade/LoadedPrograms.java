package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.attach.Attachments;
import io.weir.dataplane.attach.ModeChoice;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The loaded BPF programs and their maps. Maps that an earlier process pinned are reused if their layout and size fit.
 *
 * @param jiffies the tick rate of the BPF clock
 * @param isFirstStart true if all maps are new and empty, because no earlier process left any
 * @param summary a log line that says which maps were reused and how many flows were copied
 */
public record LoadedPrograms(
        BpfObjects objects,
        Attachments attachments,
        HostRecord record,
        Jiffies jiffies,
        boolean isFirstStart,
        String summary)
        implements AutoCloseable {

    /**
     * @param listenInterfaces the names of the client-facing interfaces
     * @param onStep called after each step of the {@link Takeover}
     */
    public record Options(
            ObjectFiles files, TcHook.Kind kind, Set<String> listenInterfaces, Consumer<Takeover.Step> onStep) {}

    public static LoadedPrograms load(Settings settings, Options options) {
        HostRecord record = new HostRecord(settings.pinPath());
        PinDirectory pins = record.pins();
        pins.prepare();
        record.requireSameNamespace();
        record.open();
        pins.sets().removeStale();
        if (pins.sets().isInterrupted()) {
            // An earlier process stopped while migrating to new BPF maps. Finish that migration before resizing the
            // maps.
            LoadedPrograms finished = load(settings, false, record, options);
            if (mapsToReplace(finished.objects().maps(), Sizes.of(settings)).isEmpty()) {
                return finished;
            }
            finished.close();
        }
        return load(settings, true, record, options);
    }

    private static LoadedPrograms load(Settings settings, boolean mayResize, HostRecord record, Options options) {
        MapSets sets = record.pins().sets();
        Sizes sizes = Sizes.of(settings);
        List<MapSets.Opened> opened = new ArrayList<>();
        try {
            MapSets.Opened current = sets.openCurrent();
            opened.add(current);
            sets.others().forEach(set -> opened.add(MapSets.Opened.of(set)));
            Map<String, BpfMap> adopted = new HashMap<>(current.maps());
            if (mayResize) {
                adopted.keySet().removeAll(mapsToReplace(current.maps(), sizes));
            }
            BpfObjects objects = BpfObjects.startLoading(
                    options.files(),
                    sizes,
                    adopted,
                    () -> ModeChoice.programs(options.listenInterfaces(), settings.xdpMode()));
            try {
                boolean isFirstStart =
                        opened.stream().allMatch(set -> set.maps().isEmpty());
                if (!isFirstStart) {
                    objects.preload(BpfObjects.FLOW_COMMANDS); // a migration needs it to copy the flows
                    // Wait for the verifier now. If it rejects a program, the running data path is still untouched.
                    objects.requiredPrograms().forEach(objects::program);
                }
                Attachments attachments = new Attachments(record, options.kind(), objects);
                try (Takeover takeover = new Takeover(sets, objects, sizes, attachments, options)) {
                    Jiffies jiffies = takeover.run(current, adopted.keySet(), opened.subList(1, opened.size()));
                    return new LoadedPrograms(
                            objects, attachments, record, jiffies, isFirstStart, takeover.summary(adopted.keySet()));
                }
            } catch (RuntimeException e) {
                objects.close();
                throw e;
            }
        } finally {
            opened.forEach(MapSets.Opened::close);
        }
    }

    private static Set<String> mapsToReplace(Map<String, BpfMap> maps, Sizes sizes) {
        Set<String> replaced = new HashSet<>();
        maps.forEach((name, map) -> {
            if (sizes.of(name).filter(size -> size != map.info().maxEntries()).isPresent()) {
                replaced.add(name);
            }
        });
        if (replaced.contains(MapShape.FLOWS)) {
            // Also replace the maps that depend on the flow table, including the counters. The old and the new flow
            // table are both in use during the migration, so each needs its own counters.
            replaced.addAll(Set.of(
                    MapShape.TOTALS,
                    MapShape.PORT_INDEX,
                    MapShape.REPLY_CACHE,
                    MapShape.SETTINGS,
                    MapShape.EXPIRY_STATE,
                    MapShape.TC_PROGRAM,
                    MapShape.HELLO_PROGRAM,
                    MapShape.TARGET_COUNTERS,
                    MapShape.LOADS,
                    MapShape.CONNECTIONS,
                    MapShape.SHADOW_STATE));
        }
        return replaced;
    }

    @Override
    public void close() {
        objects.close();
    }
}
