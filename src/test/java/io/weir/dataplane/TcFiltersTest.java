package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import io.weir.testing.Run;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests attaching the data path with clsact filters, which are needed on kernels without TCX. Unlike TCX links, these
 * filters cannot be pinned.
 */
@LabTest
class TcFiltersTest {

    private final Namespaces namespaces = new Namespaces("tf");
    private final Path pinPath =
            Path.of("/sys/fs/bpf/weirtest-tf-" + ProcessHandle.current().pid());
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
    void tc_filters_can_be_attached_replaced_and_detached_with_or_without_xdp() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            for (XdpMode mode : new XdpMode[] {XdpMode.TC, XdpMode.TC, XdpMode.NATIVE, XdpMode.TC}) {
                try (KernelDataplane dataplane = open(StubPrograms.files())) {
                    dataplane.apply(new Write.Attach("front", new Image.Hook(index, mode)));
                    assertThat(dataplane.read().hooks()).containsOnly(Map.entry("front", new Image.Hook(index, mode)));
                }
            }
            assertThat(namespaces.run("lb", "tc filter show dev front ingress; tc filter show dev front egress"))
                    .contains("weir_ingress", "weir_egress");
            assertThat(Detach.everythingUnder(pinPath)).contains("removed clsact from front");
            assertThat(namespaces.run("lb", "tc qdisc show dev front")).doesNotContain("clsact");
            return null;
        });
    }

    @Test
    void a_restart_keeps_using_existing_tc_filters_even_if_the_kernel_supports_tcx() throws Exception {
        inNamespace(() -> {
            Image.Hook hook = new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.TC);
            try (KernelDataplane previous = open(StubPrograms.files())) {
                previous.apply(new Write.Attach("front", hook));
            }
            String before = namespaces.run("lb", "tc filter show dev front ingress");
            try (KernelDataplane upgraded = open(StubPrograms.files(), TcHook.Kind.LINK)) {
                assertThat(upgraded.read().hooks()).containsOnly(Map.entry("front", hook));
            }
            assertThat(new PinDirectory(pinPath).links()).isEmpty();
            assertThat(namespaces.run("lb", "tc filter show dev front ingress"))
                    .as("the filter has the new program")
                    .contains("weir_ingress")
                    .isNotEqualTo(before);
            assertThat(Detach.everythingUnder(pinPath)).contains("removed clsact from front");
            return null;
        });
    }

    @Test
    void tcx_works_on_an_interface_with_shared_tc_blocks() throws Exception {
        namespaces.run("lb", "tc qdisc add dev front ingress_block 1 egress_block 2 clsact");
        inNamespace(() -> {
            assumeTrue(TcHook.Kind.ofKernel() == TcHook.Kind.LINK, "the kernel lacks TCX");
            Image.Hook hook = new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.TC);
            try (KernelDataplane first = open(StubPrograms.files(), TcHook.Kind.LINK)) {
                first.apply(new Write.Attach("front", hook));
            }
            try (KernelDataplane restarted = open(StubPrograms.files(), TcHook.Kind.LINK)) {
                assertThat(restarted.read().hooks()).containsOnly(Map.entry("front", hook));
            }
            Detach.everythingUnder(pinPath);
            assertThat(pinPath).doesNotExist();
            return null;
        });
    }

    @Test
    void the_readiness_script_detects_attached_tc_filters() throws Exception {
        namespaces.connect("lb", "back", "peer", "eth1");
        Supplier<Boolean> isDetected = () ->
                !Run.shell("cluster-config/weir-ready " + pinPath + " || true").contains("no data path is attached");
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(StubPrograms.files())) {
                assertThat(isDetected.get()).isFalse();
                for (String name : List.of("front", "back")) {
                    dataplane.apply(new Write.Attach(
                            name, new Image.Hook(NetworkInterfaces.index(name).orElseThrow(), XdpMode.TC)));
                }
                dataplane.apply(new Write.Detach("back"));
                assertThat(isDetected.get()).isTrue();
                dataplane.apply(new Write.Detach("front"));
                assertThat(isDetected.get()).isFalse();
                dataplane.apply(new Write.Attach(
                        "front", new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.TC)));
            }
            // simulates an older version, which did not record its TC filters
            new PinDirectory(pinPath).markFilters(false);
            open(StubPrograms.files()).close();
            assertThat(isDetected.get()).isTrue();
            Detach.everythingUnder(pinPath);
            assertThat(pinPath).doesNotExist();
            return null;
        });
    }

    @Test
    void detaching_keeps_a_clsact_qdisc_that_weir_did_not_create() throws Exception {
        namespaces.run("lb", "tc qdisc add dev front clsact");
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (KernelDataplane dataplane = open(ObjectFiles.bundled())) {
                dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.TC)));
            }
            assertThat(Detach.everythingUnder(pinPath)).isNotEmpty();
            return null;
        });
        assertThat(namespaces.run("lb", "tc qdisc show dev front; tc filter show dev front ingress"))
                .contains("clsact")
                .doesNotContain("weir");
    }

    private KernelDataplane open(ObjectFiles files) {
        return open(files, TcHook.Kind.FILTER);
    }

    private KernelDataplane open(ObjectFiles files, TcHook.Kind kind) {
        return KernelDataplane.open(settings, new LoadedPrograms.Options(files, kind, Set.of(), _ -> {}));
    }

    private <T> T inNamespace(Callable<T> task) throws Exception {
        return NetworkNamespace.run(namespaces.path("lb"), task);
    }
}
