package io.weir.testing;

import io.weir.engine.DataplaneException;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Hook;
import io.weir.engine.image.Image.Match;
import io.weir.engine.image.Image.Parameters;
import io.weir.engine.image.Image.Route;
import io.weir.engine.image.Image.Service;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Image.Slots;
import io.weir.engine.image.Write;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress.Family;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Target;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * An in-memory fake of the BPF data path. Like pinned BPF maps, its tables survive a restart of the engine. Only the
 * engine's thread may use the tables, but any thread may read {@link #writes}.
 */
public final class MemoryDataplane implements Dataplane {

    public static final Endpoint FIRST_TARGET = Endpoint.of("10.0.0.1", 80);

    /** A configuration for tests: a proxy with two targets. */
    public static final Desired TWO_TARGETS = new Desired(
            List.of(new Proxy(
                    "web",
                    new Listen(List.of("eth0"), 80, Optional.empty(), Set.of(Protocol.TCP)),
                    new Group(List.of(Target.of(FIRST_TARGET, 50), Target.of(Endpoint.of("10.0.0.2", 80), 50))),
                    List.of(),
                    List.of(),
                    false,
                    Optional.empty())),
            Settings.DEFAULT);

    public final Map<Integer, Endpoint> targets = new HashMap<>();
    public final Map<Slice, Slots> slots = new HashMap<>();
    public final Map<GroupKey, Slice> groups = new HashMap<>();
    public final Map<ServiceKey, Service> services = new HashMap<>();
    public final Map<Match, Route> routes = new HashMap<>();
    public final Map<Integer, Integer> ports = new HashMap<>();
    public final Map<String, Hook> hooks = new HashMap<>();
    public Parameters parameters = new Parameters(Settings.Timeouts.DEFAULT, false, false, -1);

    /** The successful writes. */
    public final Queue<Write> writes = new ConcurrentLinkedQueue<>();

    /** A write fails if it matches this predicate. */
    public volatile Predicate<Write> failsWrite = write -> false;

    /** The error message of a failed write. */
    public volatile Function<Write, String> failureMessage =
            write -> "the kernel refused " + write.getClass().getSimpleName();

    /** Matching writes take effect but still throw an exception, to simulate a spurious error. */
    public volatile Predicate<Write> failsAfterWrite = write -> false;

    public volatile boolean unreadable;

    /** If true, the consistency check accepts references to empty target groups. See {@link #strict}. */
    public volatile boolean allowsEmptyGroups;

    /** A latch that blocks every write until it is released. */
    public volatile CountDownLatch writeLatch = new CountDownLatch(0);

    public volatile Runnable afterWrite = () -> {};
    public volatile Runnable onNetworkChange = () -> {};

    private final boolean isStrict;
    private final Map<String, Attachment> attachments;
    private final Map<Slots, Set<Integer>> targetIndexCache = new HashMap<>();

    /** Creates a fake data path that reports no attached interfaces. */
    public MemoryDataplane() {
        this(false, Map.of());
    }

    private MemoryDataplane(boolean isStrict, Map<String, Attachment> attachments) {
        this.isStrict = isStrict;
        this.attachments = attachments;
    }

    /**
     * Creates a data path that throws as soon as its tables become inconsistent. The engine must run on the test's
     * thread, so that the test sees the error.
     */
    public static MemoryDataplane strict() {
        return new MemoryDataplane(true, Map.of());
    }

    /** Creates a data path that reports being attached to this interface. */
    public static MemoryDataplane attachedTo(String interfaceName) {
        return new MemoryDataplane(
                false, Map.of(interfaceName, new Attachment(Settings.XdpMode.NATIVE, "the driver has it")));
    }

    @Override
    public Image read() {
        if (unreadable) {
            throw new DataplaneException("cannot read the maps: Input/output error", 5);
        }
        Map<Slice, Slots> used = new HashMap<>(slots);
        used.keySet().retainAll(groups.values());
        return new Image(
                Map.copyOf(targets),
                used,
                Map.copyOf(groups),
                Map.copyOf(services),
                Map.copyOf(routes),
                Map.copyOf(ports),
                Map.copyOf(hooks),
                parameters);
    }

    @Override
    public void apply(Write write) {
        try {
            writeLatch.await();
        } catch (InterruptedException interrupted) {
            throw new IllegalStateException(interrupted);
        }
        if (failsWrite.test(write)) {
            throw new DataplaneException(failureMessage.apply(write), 1);
        }
        updateTables(write);
        writes.add(write);
        if (isStrict) {
            checkReferences(write);
        }
        afterWrite.run();
        if (failsAfterWrite.test(write)) {
            throw new DataplaneException("timed out after " + write.getClass().getSimpleName(), 110);
        }
    }

    private void updateTables(Write write) {
        switch (write) {
            case Write.PutTarget put -> targets.put(put.index(), put.endpoint());
            case Write.RemoveTarget remove -> targets.remove(remove.index());
            case Write.PutSlots put -> putSlots(put);
            case Write.PutGroup put -> {
                if (put.slice().equals(Slice.EMPTY)) {
                    groups.remove(put.group());
                } else {
                    groups.put(put.group(), put.slice());
                }
            }
            case Write.PutService put -> services.put(put.key(), put.service());
            case Write.RemoveService remove -> services.remove(remove.key());
            case Write.PutRoute put -> routes.put(put.key(), put.route());
            case Write.RemoveRoute remove -> routes.remove(remove.key());
            case Write.PutPort put -> {
                ports.put(put.port(), put.bits());
                ports.remove(put.port(), 0);
            }
            case Write.PutParameters put -> parameters = put.parameters();
            case Write.Attach attach -> hooks.put(attach.interfaceName(), attach.hook());
            case Write.Detach detach -> hooks.remove(detach.interfaceName());
        }
    }

    private void putSlots(Write.PutSlots put) {
        slots.keySet().stream().filter(other -> overlaps(other, put.slice())).forEach(other -> {
            if (isStrict && groups.containsValue(other) && !put.slots().equals(slots.get(other))) {
                throw new AssertionError(put.slice() + " overwrites " + other + ", which a group points at");
            }
        });
        slots.keySet().removeIf(other -> overlaps(other, put.slice()));
        slots.put(put.slice(), put.slots());
    }

    private static boolean overlaps(Slice slice, Slice other) {
        return slice.offset() < other.offset() + other.size() && other.offset() < slice.offset() + slice.size();
    }

    private void checkReferences(Write write) {
        groups.forEach((key, slice) -> {
            Slots groupSlots = slots.get(slice);
            if (groupSlots == null) {
                throw new AssertionError(
                        "after " + write + ": " + key + " points at " + slice + ", which is not filled");
            }
            for (int target : targetIndices(groupSlots)) {
                if (!targets.containsKey(target)) {
                    throw new AssertionError(
                            "after " + write + ": " + key + " leads to target " + target + ", not set");
                }
            }
        });
        services.forEach((key, service) -> checkGroup(write, key, service.group()));
        routes.forEach((key, route) -> checkGroup(write, key, route.group()));
    }

    private void checkGroup(Write write, Object key, int group) {
        boolean exists = groups.containsKey(new GroupKey(group, Family.V4))
                || groups.containsKey(new GroupKey(group, Family.V6));
        if (!exists && !allowsEmptyGroups) {
            throw new AssertionError(
                    "after " + write + ": " + key + " points at group " + group + ", which is not set");
        }
    }

    /** Returns the group's targets that can get new connections. */
    public Set<Endpoint> reachableTargets(int group) {
        Set<Endpoint> endpoints = new TreeSet<>();
        for (Family family : Family.values()) {
            Slice slice = groups.get(new GroupKey(group, family));
            if (slice != null) {
                targetIndices(slots.get(slice)).forEach(index -> endpoints.add(targets.get(index)));
            }
        }
        return endpoints;
    }

    private Set<Integer> targetIndices(Slots groupSlots) {
        return targetIndexCache.computeIfAbsent(
                groupSlots,
                key -> new TreeSet<>(Arrays.stream(key.toArray()).boxed().toList()));
    }

    public List<Write> takeWrites() {
        List<Write> taken = new ArrayList<>(writes);
        writes.clear();
        return taken;
    }

    @Override
    public Map<String, Attachment> attachments() {
        return attachments;
    }

    @Override
    public void networkChanged() {
        onNetworkChange.run();
    }

    @Override
    public void close() {
        // The tables stay usable after closing, just as pinned BPF maps do.
    }

    @Override
    public void removeUnused() {}

    @Override
    public Optional<String> loadSniPrograms() {
        return Optional.empty();
    }
}
