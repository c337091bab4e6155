package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.attach.Attachments;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.RouteMarks;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.DelayedBinding;
import io.weir.dataplane.maps.HostTables;
import io.weir.dataplane.maps.LoadTable;
import io.weir.dataplane.maps.PortIndex;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.engine.DataplaneException;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MapInfo;
import io.weir.model.Plural;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Replaces the attached BPF programs with newly loaded ones. If the new programs cannot reuse every pinned map,
 * this class creates new maps and copies the flows into them. The steps are:
 *
 * <pre>
 * MADE       pin the new maps
 * COPIED     copy the flows to the new maps
 * ANNOUNCED  record that programs may now use the new maps
 * REPLACED   replace the program (once per hook)
 * EXPIRY     start the expiry timer on the new maps
 * COMPLETED  copy the flows that were established since the first copy
 * RETIRED    stop reading the old maps
 * ENFORCED   rename the directory of the new maps to mark them as active
 * TIDIED     remove the old maps
 * </pre>
 *
 * Forwarding continues if the process crashes at any step. The directory names record the progress (see
 * {@link MapSets}), so the next process can recover:
 *
 * <ul>
 *   <li>After a crash before ANNOUNCED, it removes the new maps.
 *   <li>After a crash between ANNOUNCED and RETIRED, it merges the flows of the old and new maps.
 *   <li>After a later crash, it removes the old maps.
 * </ul>
 *
 * <p>No flow expires before RETIRED, even though the timer runs. Otherwise a flow and its copy could both
 * expire and be counted twice. After a crash, this pause ends by itself within 60 seconds.
 *
 * <p>Until COMPLETED, the new programs do not know the flows that began after the first copy. A listener with a
 * VIP still forwards their TCP packets if the hash alone selects the target. Other TCP packets of these
 * flows are dropped, and their senders retransmit them.
 */
public final class Takeover implements AutoCloseable {

    /**
     * An upgrade copies all flows, and then catches up on the flows created in the meantime. The catch-up looks back
     * this many extra seconds, because the BPF clock can lag.
     */
    private static final int OVERLAP_SECONDS = 2;

    private static final long EVICTION_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(20);
    private static final long EVICTION_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final MapSets sets;
    private final BpfObjects objects;
    private final FlowCommands commands;
    private final SettingsTable settings;
    private final Sizes sizes;
    private final Attachments attachments;
    private final Set<String> listenInterfaces;
    private final Consumer<Step> onStep;
    private final List<Migration> migrations = new ArrayList<>();

    public enum Step {
        MADE,
        COPIED,
        ANNOUNCED,
        REPLACED,
        EXPIRY,
        COMPLETED,
        RETIRED,
        ENFORCED,
        TIDIED
    }

    Takeover(MapSets sets, BpfObjects objects, Sizes sizes, Attachments attachments, LoadedPrograms.Options options) {
        this.sets = sets;
        this.objects = objects;
        this.sizes = sizes;
        this.attachments = attachments;
        this.listenInterfaces = options.listenInterfaces();
        this.onStep = options.onStep();
        this.commands = new FlowCommands(objects);
        this.settings = new SettingsTable(objects.map(MapShape.SETTINGS));
    }

    /**
     * Switches to the new BPF programs, copying the flows if necessary.
     *
     * @param current the existing maps in this version's format
     * @param adopted the names of the maps to reuse
     * @param others maps left by another version or an interrupted upgrade
     * @return the kernel's tick rate (HZ), which is determined during the switch
     */
    Jiffies run(MapSets.Opened current, Set<String> adopted, List<MapSets.Opened> others) {

        boolean isNew = Abi.maps().stream().anyMatch(map -> !adopted.contains(map.name()));
        List<MapSets.Opened> sources = new ArrayList<>(others);
        if (isNew && !current.maps().isEmpty()) {
            sources.add(current);
        }
        if (isNew && !sources.isEmpty()) {
            requireCapacity(sources.getLast());
        } else if (!isNew && buckets() == sizes.buckets() && sizes.maxConnections() < settings.maxFlows()) {
            requireCapacity(current); // check that the existing flows fit within the lowered connection limit
        }
        Jiffies jiffies = tickRate(current.maps(), adopted);
        attachments.loadPrograms();
        boolean hasSniMaps = Stream.concat(Stream.of(current), sources.stream())
                .anyMatch(set -> set.maps().containsKey(MapShape.HELLOS));
        if (hasSniMaps) {
            // Load the SNI program to create its maps. Ignore a load error, which affects only SNI routing.
            objects.loadError(BpfObjects.HELLO);
        }
        if (isNew) {
            sets.create(objects.maps());
            onStep.accept(Step.MADE);
        }
        long since = now() - (long) OVERLAP_SECONDS * jiffies.hz();
        try {
            pauseExpiry(sources, jiffies);
            copy(sources, isNew, jiffies);
            if (hasSniMaps) {
                DelayedBinding.start(objects); // must follow copy(), which carries over the SYN cookie secret
            }
            initialize(jiffies);
            pauseExpiry(sources, jiffies);
            if (isNew) {
                onStep.accept(Step.COPIED);
            }
        } catch (RuntimeException e) {
            // The upgrade failed, so the old programs keep running. Resume their flow expiry now, because they drop
            // unknown TCP packets while expiry is paused.
            forEachSettings(sources, SettingsTable::resumeExpiry);
            throw e;
        }
        if (isNew) {
            sets.markComplete();
            onStep.accept(Step.ANNOUNCED);
        }
        long switchTime = now();
        attachments.replacePrograms(listenInterfaces, () -> onStep.accept(Step.REPLACED));
        objects.startExpiry();
        onStep.accept(Step.EXPIRY);
        pauseExpiry(sources, jiffies);
        migrations.forEach(migration -> migration.copyChangedFlows(since));
        if (sizes.maxReplicas() > 0) {
            pauseExpiry(sources, jiffies);
            migrations.forEach(migration -> migration.claimMovedFlows(since));
        }
        migrations.forEach(migration -> migration.closeEnded(migrations, switchTime));
        pauseExpiry(sources, jiffies);
        sources.forEach(source -> RouteMarks.copy(source.maps(), objects));
        onStep.accept(Step.COMPLETED);
        sets.retireOthers();
        onStep.accept(Step.RETIRED);
        settings.resumeExpiry();
        sets.activate();
        onStep.accept(Step.ENFORCED);
        sets.removeStale();
        onStep.accept(Step.TIDIED);
        return jiffies;
    }

    /**
     * Throws if the existing flows do not fit in the new table. First tries to make them fit by purging deleted and
     * timed-out flows.
     */
    private void requireCapacity(MapSets.Opened source) {
        int limit = sizes.maxConnections();
        if (source.isCurrentAbi() && Migration.flowCount(source) > limit) {
            evictSilentFlows(source, limit);
        }
        long flows = Migration.flowCount(source);
        if (flows > limit) {
            throw new DataplaneException(
                    flows + " flows are established, but :max-connections is " + limit + ": set it to " + flows
                            + " or more, or wait until enough have ended",
                    0);
        }
    }

    /**
     * Fills the new maps from the old sets of maps in {@code sources}. The newest set is copied in full, and then flows
     * from older sets are merged in.
     */
    private void copy(List<MapSets.Opened> sources, boolean isNew, Jiffies jiffies) {
        List<MapSets.Opened> olderSets = new ArrayList<>(sources);
        if (isNew && !sources.isEmpty()) {
            Migration newest = new Migration(olderSets.removeLast(), objects, commands);
            newest.copyMaps();
            if (PortIndex.exists(sources.getLast().maps())) {
                PortIndex.create(objects, sizes);
            }
            initialize(jiffies); // restore the new settings, which copyMaps() has overwritten
            pauseExpiry(sources, jiffies);
            newest.copyFlows();
            if (sizes.maxReplicas() > 0) {
                pauseExpiry(sources, jiffies);
                newest.copyReplicas();
            }
            newest.copyCounts();
            LoadTable.skipSourcePorts(objects);
            migrations.add(newest);
        }
        for (MapSets.Opened source : olderSets.reversed()) {
            Migration older = new Migration(source, objects, commands);
            older.copyFlows();
            migrations.add(older);
        }
    }

    private long now() {
        return new Counters(objects).jiffies();
    }

    /** Pauses flow expiry in the old and new maps. The pause times out, so renew it before each long step. */
    private void pauseExpiry(List<MapSets.Opened> sources, Jiffies jiffies) {
        long now = now();
        if (!sources.isEmpty()) {
            settings.pauseExpiry(now, jiffies);
        }
        forEachSettings(sources, table -> table.pauseExpiry(now, jiffies));
    }

    private static void forEachSettings(List<MapSets.Opened> sources, Consumer<SettingsTable> action) {
        for (MapSets.Opened source : sources) {
            BpfMap map = source.maps().get(MapShape.SETTINGS);
            if (source.isCurrentAbi() && map != null) {
                try (SettingsTable table = new SettingsTable(map)) {
                    action.accept(table);
                }
            }
        }
    }

    /** Returns the kernel's tick rate (HZ): the stored value if there is one, otherwise a new measurement. */
    private Jiffies tickRate(Map<String, BpfMap> current, Set<String> adopted) {
        if (adopted.contains(MapShape.EXPIRY_STATE)) {
            try (SettingsTable table =
                    new SettingsTable(current.getOrDefault(MapShape.SETTINGS, objects.map(MapShape.SETTINGS)))) {
                return table.jiffies();
            }
        }
        // The kernel's tick rate (HZ) is not known yet. Assume the highest rate, so that no flow expires early.
        settings.writeTimeouts(Settings.Timeouts.DEFAULT, Jiffies.FASTEST);
        // The expiry timer records the current jiffies, from which the real rate is measured.
        objects.startExpiry();
        Jiffies measured = Jiffies.calibrate(now(), System.nanoTime());
        settings.writeTimeouts(Settings.Timeouts.DEFAULT, measured);
        return measured;
    }

    /** Writes the settings and host tables that the programs need before their first packet. */
    private void initialize(Jiffies jiffies) {
        attachments.read();
        new HostTables(objects).refresh(attachments.names(), attachments.xdpInterfaces());
        settings.initialize(jiffies, sizes, buckets());
        settings.invalidateNextHops(); // invalidate the next hops that the copied flows have cached
    }

    private int buckets() {
        return objects.map(MapShape.FLOWS).info().maxEntries();
    }

    String summary(Set<String> adopted) {
        String action = adopted.isEmpty() && migrations.isEmpty()
                ? "created new maps"
                : "adopted " + Plural.of(adopted.size(), "map");
        StringBuilder text = new StringBuilder(action);
        migrations.forEach(migration -> text.append("; ").append(migration.summary()));
        return text + "; the tables take " + MemoryEstimate.text(objects, sizes);
    }

    @Override
    public void close() {
        settings.close();
        commands.close();
    }

    /** Frees the records of terminated and timed-out connections, so that the rest may fit into a smaller table. */
    private static void evictSilentFlows(MapSets.Opened source, int limit) {
        Counters counters = new Counters(source::map);
        try (SettingsTable settings = new SettingsTable(source.map(MapShape.SETTINGS))) {
            int highWatermark = settings.highWatermark();
            // Pretend that the table is nearly full, which makes the expiry timer free ended flows early.
            settings.writeHighWatermark(0);
            try {
                Counters.Expiry before = counters.expiry();
                long deadlineNanos = System.nanoTime() + EVICTION_TIMEOUT_NANOS;
                Counters.Expiry latest = before;
                while (latest.flows() > limit
                        && latest.rounds() - before.rounds() < 2
                        && System.nanoTime() < deadlineNanos) {
                    LockSupport.parkNanos(EVICTION_PAUSE_NANOS);
                    latest = counters.expiry();
                }
            } finally {
                settings.writeHighWatermark(highWatermark);
            }
        }
    }

    /**
     * Estimates the kernel memory of the BPF maps. A hash map has an overhead of BUCKET_BYTES per bucket and
     * ELEMENT_BYTES per element. If the map is not preallocated, each element needs LIST_BYTES more.
     */
    private static final class MemoryEstimate {

        private static final int ELEMENT_BYTES = 48;
        private static final int BUCKET_BYTES = 16;
        private static final int LIST_BYTES = 8;

        static String text(BpfObjects objects, Sizes sizes) {
            long initialBytes = PortIndex.exists(objects.maps()) ? PortIndex.bytes(sizes) : 0;
            long fullBytes = initialBytes;
            for (BpfMap map : objects.maps().values()) {
                long buckets =
                        isHash(map) ? BUCKET_BYTES * powerOfTwo(map.info().maxEntries()) : 0;
                boolean preallocated = (map.info().flags() & MapInfo.NO_PREALLOC) == 0;
                long element =
                        preallocated || !isHash(map) ? elementBytes(map) : allocated(elementBytes(map) + LIST_BYTES);
                long elements = map.info().maxEntries() * element;
                initialBytes += buckets + (preallocated ? elements : 0);
                fullBytes += buckets + elements;
            }
            return (initialBytes >> 20) + " MB, " + (fullBytes >> 20) + " MB when full";
        }

        private static long elementBytes(BpfMap map) {
            if (map.info().type() == MapInfo.RINGBUF) {
                return 1;
            }
            return (isHash(map) ? ELEMENT_BYTES + (map.keySize() + 7) / 8 * 8 : 0) + (map.valueSize() + 7) / 8 * 8;
        }

        /** Rounds up to a size class of the kernel's allocator: a power of two, 96 or 192. */
        private static long allocated(long bytes) {
            if (bytes > 64 && bytes <= 96) {
                return 96;
            }
            return bytes > 128 && bytes <= 192 ? 192 : powerOfTwo((int) bytes);
        }

        private static boolean isHash(BpfMap map) {
            int type = map.info().type();
            return type == MapInfo.HASH || type == MapInfo.PERCPU_HASH || type == MapInfo.LRU_HASH;
        }

        private static long powerOfTwo(int entries) {
            long floor = Integer.highestOneBit(entries);
            return floor == entries ? floor : 2 * floor;
        }
    }
}
