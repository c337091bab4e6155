package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.Flags;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.linux.NetworkNamespace;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.IdleProbes;
import io.weir.testing.LabTest;
import io.weir.testing.MemoryDataplane;
import io.weir.testing.Namespaces;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

@LabTest
class HostWatchTest {

    private static final Endpoint TARGET = Endpoint.of("10.9.0.2", 80);

    private final Namespaces namespaces = new Namespaces("hw");

    /** The names of the threads that have notified the data path of a network change. */
    private final List<String> notifyingThreads = new CopyOnWriteArrayList<>();

    private final AtomicInteger remainingFailures = new AtomicInteger();
    private final MemoryDataplane dataplane = new MemoryDataplane();
    private final FakeHostView view = new FakeHostView();
    private final Engine engine =
            new Engine(dataplane, (CountedFlows) target -> 0, TargetCounters.NONE, Outbox.NONE).start();

    @BeforeEach
    void prepare() {
        dataplane.onNetworkChange = () -> {
            if (remainingFailures.getAndDecrement() > 0) {
                throw new DataplaneException("too many open files", 24);
            }
            notifyingThreads.add(Thread.currentThread().getName());
        };
        namespaces.create("lb");
        namespaces.create("peer");
        namespaces.connect("lb", "front", "peer", "eth0");
    }

    @AfterEach
    void cleanUp() {
        engine.close();
        namespaces.close();
    }

    @Test
    void only_the_engine_thread_notifies_the_data_path_of_a_network_change() throws Exception {
        try (HostWatch _ = startWatch()) {
            namespaces.run("lb", "ip address add 10.9.0.1/24 dev front");
            await(() -> !notifyingThreads.isEmpty());
            int before = notifyingThreads.size();
            namespaces.run("lb", "ip neighbour add 10.9.0.2 lladdr 02:00:00:00:00:01 dev front");
            await(() -> notifyingThreads.size() > before);
            assertThat(notifyingThreads).containsOnly("weir-engine");
        }
    }

    @Test
    void the_address_change_callback_runs_even_while_the_engine_thread_is_busy() throws Exception {
        CompletableFuture<Void> isBusy = new CompletableFuture<>();
        CompletableFuture<Void> mayContinue = new CompletableFuture<>();
        dataplane.onNetworkChange = () -> {
            isBusy.complete(null);
            mayContinue.join();
        };
        Set<IpAddress> seenAddresses = ConcurrentHashMap.newKeySet();
        try (HostWatch watch = startWatch()) {
            NetworkNamespace.run(
                    namespaces.path("lb"),
                    () -> watch.onAddressChange(
                            () -> seenAddresses.addAll(HostAddresses.read().all())));
            namespaces.run("lb", "ip link set front mtu 1400");
            await(isBusy::isDone);
            for (String address : List.of("10.9.0.1", "fd00:9::1")) {
                namespaces.run("lb", "ip address add " + address + " dev front");
                await(() -> seenAddresses.contains(IpAddress.parse(address)));
            }
        } finally {
            mayContinue.complete(null);
        }
    }

    @Test
    void the_data_path_is_notified_again_if_it_fails_to_handle_a_network_change() throws Exception {
        remainingFailures.set(2);
        try (HostWatch _ = startWatch()) {
            namespaces.run("lb", "ip address add 10.9.0.1/24 dev front");
            await(() -> !notifyingThreads.isEmpty());
            assertThat(remainingFailures).hasNegativeValue();
        }
    }

    @Test
    void a_listener_is_accepted_on_an_interface_that_was_just_created() throws Exception {
        try (HostWatch watch = startWatch(new HostView())) {
            EngineOperations operations =
                    new EngineOperations(engine, (IdleProbes) _ -> List.of(), () -> {}, watch::awaitInterfaces);
            operations.apply(listeningOn("front"));
            // HostWatch rate-limits its updates, so Weir's list of interfaces can lag behind the kernel's. Provoke that
            // lag by creating several interfaces quickly. Weir must accept a listener on each one anyway.
            for (String name : List.of("new0", "new1", "new2")) {
                namespaces.run("lb", "ip link add " + name + " type veth");
                NetworkNamespace.run(namespaces.path("lb"), () -> {
                    operations.replace(listeningOn(name));
                    return null;
                });
                assertThat(engine.state().proxies().getFirst().listen().interfaces())
                        .containsExactly(name);
            }
            assertThatThrownBy(() -> operations.replace(listeningOn("typo")))
                    .hasMessageContaining("there is no interface of this name");
        }
    }

    private static Desired listeningOn(String interfaceName) {
        return Flags.desired(List.of(interfaceName), 80, TARGET.toString());
    }

    @Test
    void a_failed_read_of_the_network_interfaces_is_retried_automatically() throws Exception {
        try (HostWatch _ = startWatch()) {
            view.failures.set(2);
            namespaces.run("lb", "ip link set front mtu 1400");
            await(() -> view.failures.get() < 0);
        }
    }

    @Test
    void the_routes_to_the_targets_are_checked_again_after_each_network_change() throws Exception {
        try (HostWatch _ = startWatch()) {
            namespaces.run("lb", "ip link set front mtu 1400");
            await(() -> view.routeLookups.size() > 1);
            int before = view.routeLookups.size();
            namespaces.run("lb", "ip link set front mtu 1500");
            await(() -> view.routeLookups.size() > before);
            assertThat(view.routeLookups).containsOnly(Set.of(TARGET));
        }
    }

    @Test
    void a_failed_start_leaks_no_descriptor() throws Exception {
        view.failures.set(1);
        long before = eventDescriptors();
        assertThatThrownBy(this::startWatch).hasStackTraceContaining("too many open files");
        assertThat(eventDescriptors()).isEqualTo(before);
    }

    private static long eventDescriptors() throws IOException {
        long count = 0;
        for (File descriptor : Objects.requireNonNull(new File("/proc/self/fd").listFiles())) {
            if (Files.isSymbolicLink(descriptor.toPath())
                    && Files.readSymbolicLink(descriptor.toPath()).toString().contains("eventfd")) {
                count++;
            }
        }
        return count;
    }

    private HostWatch startWatch() throws Exception {
        return startWatch(view);
    }

    private HostWatch startWatch(HostView host) throws Exception {
        return NetworkNamespace.run(
                namespaces.path("lb"), () -> new HostWatch(engine, host, _ -> {}).start(Set.of(TARGET)));
    }

    private static void await(BooleanSupplier condition) {
        long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime()).as("timed out").isLessThan(deadline);
            LockSupport.parkNanos(1_000_000);
        }
    }

    /** A fake host with one interface. A test can make reading the interface list fail. */
    private static final class FakeHostView extends HostView {

        final AtomicInteger failures = new AtomicInteger();
        final List<Set<Endpoint>> routeLookups = new CopyOnWriteArrayList<>();

        @Override
        public Map<String, Integer> interfaces() {
            if (failures.getAndDecrement() > 0) {
                throw new IllegalStateException("too many open files");
            }
            return Map.of("front", 2);
        }

        @Override
        public Map<Endpoint, String> paths(Set<Endpoint> targets) {
            routeLookups.add(targets);
            return Map.of(TARGET, "front");
        }

        @Override
        public Map<String, Set<Cidr>> networks() {
            return Map.of();
        }

        @Override
        public Set<IpAddress> addresses() {
            return Set.of();
        }
    }
}
