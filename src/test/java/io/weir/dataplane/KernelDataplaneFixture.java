package io.weir.dataplane;

import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.engine.image.AccessList;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions;
import io.weir.engine.image.ServiceOptions.ProxyOptions;
import io.weir.engine.image.Write;
import io.weir.linux.NetworkNamespace;
import io.weir.model.Cidr;
import io.weir.model.ControlPlane;
import io.weir.model.Endpoint;
import io.weir.model.HashSeed;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.testing.Namespaces;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** Gives each test a network namespace with an interface named "front", and its own directory on bpffs. */
abstract class KernelDataplaneFixture {

    static final Image.Parameters PARAMETERS = new Image.Parameters(
            Settings.Timeouts.DEFAULT,
            true,
            false,
            77,
            new ControlPlane.RateLimits(
                    Optional.of(new ControlPlane.Rate(3, 4, ControlPlane.Rate.Count.HANDSHAKES)),
                    Optional.of(new ControlPlane.Rate(5, 100_000_000))),
            1L << 40,
            new HashSeed("a seed that nobody knows").key(),
            true,
            Set.of(2, 7),
            Map.of(),
            Map.of(7, Set.of(3, 4), 8, Set.of()));

    static final Endpoint V4_TARGET = Endpoint.of("10.0.2.2", 8080);
    static final Endpoint V6_TARGET = Endpoint.of("2001:db8::2", 8080);
    static final Image.Slice SLICE = new Image.Slice(100, 3);

    final Namespaces namespaces = new Namespaces("dp");
    final Path pinPath =
            Path.of("/sys/fs/bpf/weirtest-dp-" + ProcessHandle.current().pid());
    final Settings settings = Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(1000);

    @BeforeEach
    void prepare() {
        namespaces.create("lb");
        namespaces.create("peer");
        namespaces.connect("lb", "front", "peer", "eth0");
    }

    @AfterEach
    void cleanUp() throws Exception {
        inNamespace(() -> Detach.everythingUnder(pinPath));
        namespaces.close();
    }

    static void writeSampleConfig(KernelDataplane dataplane) {
        dataplane.apply(new Write.PutParameters(PARAMETERS));
        dataplane.apply(new Write.PutTarget(1, V4_TARGET));
        dataplane.apply(new Write.PutTarget(2, V6_TARGET));
        dataplane.apply(new Write.PutSlots(SLICE, Image.Slots.of(1, 1, 2)));
        dataplane.apply(new Write.PutGroup(new Image.GroupKey(3, IpAddress.Family.V6), SLICE));
        dataplane.apply(new Write.PutPort(80, 3));
        dataplane.apply(new Write.PutPort(8080, 4));
        dataplane.apply(new Write.PutPort(65535, 8));
        dataplane.apply(new Write.PutRoute(new Image.RouteKey(4, Cidr.parse("10.1.0.0/16")), new Image.Route(3, true)));
        dataplane.apply(
                new Write.PutRoute(new Image.RouteKey(4, Cidr.parse("2001:db8:1::/48")), new Image.Route(3, false)));
        Image.Service service = new Image.Service(
                4,
                3,
                serviceOptions(
                        Set.of(
                                ServiceOptions.Flag.ROUTES,
                                ServiceOptions.Flag.HAS_VIP,
                                ServiceOptions.Flag.REJECT_UNNAMED),
                        Duration.ofMillis(4500)));
        dataplane.apply(new Write.PutService(
                new Image.ServiceKey(Optional.of(IpAddress.parse("2001:db8::1")), 0, 80, 0, Protocol.TCP), service));
        dataplane.apply(new Write.PutService(new Image.ServiceKey(Optional.empty(), 2, 80, 0, Protocol.UDP), service));
    }

    static KernelDataplane open(Settings settings) {
        return KernelDataplane.open(settings, StubPrograms.files(), Set.of());
    }

    <T> T inNamespace(Callable<T> task) throws Exception {
        return NetworkNamespace.run(namespaces.path("lb"), task);
    }

    /** Returns the options of a proxy without source NAT, tunnel, retries or access list. */
    static ServiceOptions serviceOptions(Set<ServiceOptions.Flag> flags, Duration helloTimeout) {
        return new ServiceOptions(flags, helloTimeout, List.of(), List.of(), 0, 0, AccessList.NONE, ProxyOptions.NONE);
    }
}
