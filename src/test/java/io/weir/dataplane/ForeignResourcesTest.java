package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.LoadedObjects;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.bpf.TcFilter;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Detaching must not remove other programs' filters and pins. */
@LabTest
class ForeignResourcesTest {

    private final LoadedPrograms.Options filterOptions =
            new LoadedPrograms.Options(StubPrograms.files(), TcHook.Kind.FILTER, Set.of(), _ -> {});
    private final Namespaces namespaces = new Namespaces("fo");
    private final Path pinPath =
            Path.of("/sys/fs/bpf/weirtest-fo-" + ProcessHandle.current().pid());
    private final Settings settings = Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(1000);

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

    @Test
    void detach_keeps_our_clsact_qdisc_if_other_programs_have_filters_on_it() throws Exception {
        attachFilters();
        addForeignFilter();
        List<String> report = inNamespace(() -> Detach.everythingUnder(pinPath));
        assertThat(report)
                .contains("detached TC ingress from front", "left clsact on front: other programs have filters there")
                .doesNotContain("removed clsact from front");
        assertThat(namespaces.run("lb", "tc filter show dev front egress"))
                .contains("pref 7 ")
                .doesNotContain("pref 22373 ");
        // Detach again. The qdisc must stay, because the other program still uses it.
        assertThat(inNamespace(() -> Detach.everythingUnder(pinPath))).isEmpty();
        assertThat(namespaces.run("lb", "tc qdisc show dev front")).contains("clsact");
    }

    @Test
    void detach_keeps_foreign_pins_in_our_directory() throws Exception {
        Path links = pinPath.resolve("links");
        Path foreign = links.resolve("theirs");
        Path directory = links.resolve("more");
        inNamespace(() -> {
            try (KernelDataplane dataplane = KernelDataplane.open(settings, StubPrograms.files(), Set.of())) {
                assertThat(dataplane.read().hooks()).isEmpty();
            }
            try (BpfMap map = BpfMap.open(pinPath.resolve(Abi.HASH).resolve(MapShape.SETTINGS))) {
                map.pin(foreign);
            }
            Files.createDirectory(directory);
            return Detach.everythingUnder(pinPath);
        });
        try {
            assertThat(foreign).exists();
            assertThat(directory).exists();
            assertThat(pinPath.resolve(Abi.HASH)).doesNotExist();
        } finally {
            Files.deleteIfExists(foreign);
            Files.deleteIfExists(directory);
        }
    }

    private void attachFilters() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (KernelDataplane dataplane = KernelDataplane.open(settings, filterOptions)) {
                dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.TC)));
            }
            return Files.exists(pinPath);
        });
    }

    private void addForeignFilter() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (BpfObjects foreign = LoadedObjects.load(StubPrograms.files(), new Sizes(1000), Map.of())) {
                new TcFilter(index, TcDirection.EGRESS, 7, 1).attach(foreign.program(BpfObjects.EGRESS));
            }
            return index;
        });
    }

    private <T> T inNamespace(Callable<T> task) throws Exception {
        return NetworkNamespace.run(namespaces.path("lb"), task);
    }
}
