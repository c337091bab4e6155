package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.host.KernelRequirements;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfObject.ObjectMap;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Btf;
import io.weir.linux.bpf.KernelTypes;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntSupplier;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The loaded data path: the programs of all BPF object files, which share one set of maps. This class neither attaches
 * nor pins anything, and closing it leaves attached programs and pins intact. Any thread may get a map or a program.
 * {@link #close} waits for programs that are still being loaded.
 */
public final class BpfObjects implements BpfMaps, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(BpfObjects.class);

    public static final String XDP = "weir_xdp";
    public static final String XDP_LOCAL = "weir_xdp_local";
    public static final String XDP_GENERIC = "weir_xdp_generic";
    public static final String INGRESS = "weir_ingress";
    public static final String EGRESS = "weir_egress";
    public static final String WAIT = "weir_wait";
    public static final String EXPLAIN = "weir_explain";
    public static final String EXPIRE = "weir_expire";
    public static final String FLOW_COMMANDS = "weir_order";
    public static final String HELLO = "weir_hello";
    public static final String TICK = "weir_tick";

    /** The BPF object for SNI routing. Its maps are large, so they are created only when a program needs them. */
    private static final String HELLO_OBJECT = "weir_hello";

    private static final String XDP_OBJECT = "weir_xdp";

    /** The BPF objects whose programs are loaded on demand. Loading is slow, and a host needs only a few of them. */
    private static final Set<String> ON_DEMAND = Set.of(XDP_OBJECT, HELLO_OBJECT);

    /** The maps that the kernel takes longest to allocate. Each is created on its own thread. */
    private static final Set<String> SLOW_MAPS = Set.of(MapShape.FLOWS, MapShape.TARGET_COUNTERS);

    private static final Set<Integer> TEMPORARY_ERRORS = Set.of(Errno.EAGAIN, Errno.ENOMEM, Errno.EBUSY);
    private static final long FIRST_PAUSE_NANOS = 1_000_000L;

    /** The maximum number of attempts to arm the expiry timer. With exponential backoff, they span about 2 s. */
    static final int TIMER_ATTEMPTS = 12;

    private final Map<String, BpfMap> maps = new ConcurrentHashMap<>();
    private final Map<String, CompletableFuture<BpfProgram>> programs = new ConcurrentHashMap<>();
    private final Map<String, String> loadErrors = new ConcurrentHashMap<>();
    private final ObjectFiles files;
    private final Sizes sizes;
    private CompletableFuture<?> mapCreation = CompletableFuture.allOf();
    private boolean isClosed;

    private BpfObjects(ObjectFiles files, Sizes sizes) {
        this.files = files;
        this.sizes = sizes;
    }

    /**
     * Creates the maps, and starts loading the programs in the background.
     *
     * @param existing maps to use instead of new ones; the caller closes them
     * @param xdpPrograms finds the XDP programs that the interfaces need, while other programs are already loading
     */
    public static BpfObjects startLoading(
            ObjectFiles files, Sizes sizes, Map<String, BpfMap> existing, Supplier<List<String>> xdpPrograms) {
        BpfObjects objects = new BpfObjects(files, sizes);
        try {
            existing.forEach((name, map) -> objects.maps.put(name, map.duplicate()));
            // Zeroing large maps takes the kernel a while. Meanwhile, the programs' threads open their objects.
            objects.mapCreation = objects.createMapsAsync();
            objects.startupPrograms().forEach(objects::preload);
            xdpPrograms.get().forEach(objects::preload);
            await(objects.mapCreation);
            return objects;
        } catch (RuntimeException e) {
            objects.close();
            throw e;
        }
    }

    /** Waits until the programs for forwarding and replication are loaded. Throws if the kernel refuses one. */
    public void awaitPrograms() {
        startupPrograms().forEach(this::program);
    }

    private Stream<String> startupPrograms() {
        return requiredPrograms().stream().filter(program -> sizes.maxReplicas() > 0 || !program.equals(FLOW_COMMANDS));
    }

    public List<String> requiredPrograms() {
        return files.names().stream()
                .filter(object -> !ON_DEMAND.contains(object))
                .flatMap(object -> programs(object).stream())
                .filter(program -> !program.equals(EXPLAIN))
                .toList();
    }

    @Override
    public BpfMap map(String name) {
        BpfMap map = maps.get(name);
        if (map == null) {
            throw new IllegalArgumentException("there is no map " + name);
        }
        return map;
    }

    /** The caller must not close the maps. */
    public Map<String, BpfMap> maps() {
        return Map.copyOf(maps);
    }

    /**
     * Returns the program with this name, and loads it if necessary. The caller must not close the program.
     *
     * @throws KernelException with the verifier's log if the kernel refuses the program
     * @throws IllegalStateException after {@link #close}
     */
    public BpfProgram program(String name) {
        CompletableFuture<BpfProgram> program = loadAsync(name);
        try {
            // Wait without the lock, so that a slow load does not delay the users of other programs.
            return await(program);
        } catch (KernelException e) {
            // Do not cache the failure, because it may be a temporary lack of memory.
            programs.remove(name, program);
            throw e;
        }
    }

    /**
     * Returns the egress program, and stores the ingress program where the egress program calls it. Egress programs
     * that are already attached and use these maps switch to the new code at once.
     */
    public BpfProgram prepareEgress() {
        program(INGRESS).putInto(map(MapShape.TC_PROGRAM), 0);
        return program(EGRESS);
    }

    private static <T> T await(CompletableFuture<T> task) {
        try {
            return task.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /**
     * Tries to load a program. Returns empty on success. If the kernel lacks a feature that the program needs, returns
     * the cause and a remedy, and caches that result.
     *
     * @throws KernelException if loading fails for another reason, such as lack of memory
     */
    public Optional<String> loadError(String name) {
        if (!loadErrors.containsKey(name)) {
            try {
                program(name);
            } catch (KernelException refused) {
                loadErrors.put(
                        name, KernelRequirements.ofThisHost().explain(refused).orElseThrow(() -> refused));
                LOG.debug("{}", refused.getMessage());
            }
        }
        return Optional.ofNullable(loadErrors.get(name));
    }

    /** Starts loading a program in the background. {@link #program} waits for the result. */
    public void preload(String name) {
        loadAsync(name);
    }

    /**
     * Loads each program on its own thread, so that the kernel verifies programs in parallel. A new thread inherits the
     * caller's Linux capabilities, which a thread from a pool might lack.
     */
    private synchronized CompletableFuture<BpfProgram> loadAsync(String name) {
        if (isClosed) {
            throw new IllegalStateException("cannot load program " + name + ": the data path is closed");
        }
        return programs.computeIfAbsent(name, _ -> {
            String object = files.names().stream()
                    .filter(candidate -> programs(candidate).contains(name))
                    .findFirst()
                    .orElseThrow(() -> new IllegalArgumentException("there is no program " + name));
            if (object.equals(HELLO_OBJECT)) {
                createMaps(Abi.mapsWithSni());
            }
            return CompletableFuture.supplyAsync(
                    () -> loadProgram(object, name),
                    Thread.ofPlatform().name("weir-verify").daemon()::start);
        });
    }

    /**
     * Starts the BPF timer that removes expired flows. Call this after every program load, or the timer keeps running
     * the old code.
     */
    public void startExpiry() {
        armExpiryTimer(program(EXPIRE)::run, LockSupport::parkNanos);
    }

    private static List<String> programs(String object) {
        return switch (object) {
            case XDP_OBJECT -> List.of(XDP, XDP_LOCAL, XDP_GENERIC);
            case "weir_tc" -> List.of(INGRESS, EGRESS, WAIT, EXPLAIN);
            case "weir_expire" -> List.of(EXPIRE);
            case "weir_order" -> List.of(FLOW_COMMANDS);
            case HELLO_OBJECT -> List.of(HELLO, TICK);
            default -> List.of();
        };
    }

    private CompletableFuture<Void> createMapsAsync() {
        Executor newThread = Thread.ofPlatform().name("weir-maps").daemon()::start;
        return CompletableFuture.allOf(Abi.maps().stream()
                .collect(Collectors.groupingBy(map -> SLOW_MAPS.contains(map.name()) ? map.name() : ""))
                .values()
                .stream()
                .map(group -> CompletableFuture.runAsync(() -> createMaps(group), newThread))
                .toArray(CompletableFuture<?>[]::new));
    }

    /** Creates the missing maps. Their declarations come from the ABI object, which has no code and so opens quickly. */
    private void createMaps(List<Btf.MapDeclaration> needed) {
        List<String> missing = needed.stream()
                .map(Btf.MapDeclaration::name)
                .filter(name -> !maps.containsKey(name))
                .toList();
        if (missing.isEmpty()) {
            return;
        }
        try (BpfObject object = BpfObject.open(Abi.OBJECT, ObjectFiles.read(Abi.OBJECT))) {
            object.globalVariables().autocreate(false); // they exist only to make clang emit their types
            List<ObjectMap> created = new ArrayList<>();
            for (ObjectMap map : object.declaredMaps()) {
                if (missing.contains(map.name())) {
                    sizes.of(map.name()).ifPresent(map::maxEntries);
                    created.add(map);
                } else {
                    map.autocreate(false);
                }
            }
            object.load();
            created.forEach(map -> maps.put(map.name(), map.loaded()));
        }
    }

    private BpfProgram loadProgram(String objectName, String name) {
        try {
            return loadProgram(objectName, name, UnaryOperator.identity());
        } catch (KernelException refused) {
            if (refused.errno() != Errno.EINVAL || !objectName.equals(XDP_OBJECT)) {
                throw refused;
            }
            // Kernels before 5.18 reject BPF_F_XDP_HAS_FRAGS (multi-buffer XDP), so retry without that flag.
            return loadProgram(objectName, name, BpfObject::withoutFragments);
        }
    }

    private BpfProgram loadProgram(String objectName, String name, UnaryOperator<MemorySegment> patch) {
        try (Arena arena = Arena.ofConfined();
                BpfObject object =
                        BpfObject.open(objectName, patch.apply(files.elf(objectName, arena)), KernelTypes.FILE)) {
            programs(objectName).forEach(program -> object.program(program).autoload(program.equals(name)));
            // Wait for the maps as late as possible, so that shareWith() lists the object's maps in the meantime.
            BpfMaps awaited = this::awaitMap;
            awaited.shareWith(object);
            object.load();
            return object.program(name).loaded();
        }
    }

    private BpfMap awaitMap(String name) {
        await(mapCreation);
        return map(name);
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        mapCreation.handle((_, _) -> true).join(); // startLoading() reports a failure
        // Wait for programs that are still loading, because they need the maps.
        for (CompletableFuture<BpfProgram> program : programs.values()) {
            if (program.handle((_, e) -> e == null).join()) {
                program.join().close();
            }
        }
        maps.values().forEach(BpfMap::close);
        programs.clear();
        maps.clear();
    }

    /**
     * Starts the flow expiry timer. The attempt can fail if no memory is free, or if the timer is running on another
     * CPU. A BPF program cannot sleep and retry, so this method does the retries.
     *
     * @param arm runs the BPF program that starts the timer; returns 0 or an errno
     * @param pause waits for a number of nanoseconds
     */
    static void armExpiryTimer(IntSupplier arm, LongConsumer pause) {
        int error = arm.getAsInt();
        for (int attempt = 1; TEMPORARY_ERRORS.contains(error) && attempt < TIMER_ATTEMPTS; attempt++) {
            pause.accept(FIRST_PAUSE_NANOS << (attempt - 1));
            error = arm.getAsInt();
        }
        if (error != 0) {
            throw new KernelException("starting the expiry timer", error);
        }
    }
}
