package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.attach.ModeChoice;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.LoadedObjects;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.engine.image.Dataplane.Attachment;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.linux.KernelFile;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.Clang;
import io.weir.testing.KernelTest;
import io.weir.testing.Namespaces;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Tests how Weir handles a program that the verifier refuses. The test's programs lack a packet bounds check. */
@KernelTest
class RefusedProgramTest {

    private final byte[] unsafeObject = Clang.compileBpf("""
            #include "abi/maps.h"
            #define UNCHECKED(name) __attribute__((section("xdp"))) int name(struct xdp_md *c) { return *(char *)(long)c->data; }
            UNCHECKED(weir_xdp)
            UNCHECKED(weir_xdp_local)
            UNCHECKED(weir_xdp_generic)
            """);

    @Test
    void automatic_attach_mode_falls_back_to_tc_and_reports_the_xdp_verifier_error() {
        NetworkLink nic = new NetworkLink(
                2,
                "eth0",
                NetworkInterfaces.ARPHRD_ETHER,
                Optional.empty(),
                1,
                1500,
                0,
                0,
                true,
                false,
                Optional.of("pci"));
        try (BpfObjects objects = LoadedObjects.load(
                new ObjectFiles(List.of("weir_xdp"), Map.of("weir_xdp", unsafeObject)), new Sizes(1000), Map.of())) {
            assertThat(ModeChoice.loadOrFallBack(nic, XdpMode.AUTO, ModeChoice.of(nic, XdpMode.AUTO, false), objects))
                    .isEqualTo(new Attachment(
                            XdpMode.TC,
                            "the kernel refused to load the program weir_xdp: EACCES; see the log for details"));
        }
    }

    @Test
    void attaching_in_an_explicit_xdp_mode_fails_if_the_verifier_rejects_the_program() throws Exception {
        withObject("weir_xdp", unsafeObject, dataplane -> {
            assertThatThrownBy(() -> dataplane.apply(new Write.Attach("lo", new Image.Hook(1, XdpMode.GENERIC))))
                    .hasMessageContaining("the kernel refused to load the program weir_xdp_generic")
                    .hasMessageNotContaining("driver")
                    .hasStackTraceContaining("invalid access to packet");
            assertThat(dataplane.read().hooks()).isEmpty();
        });
    }

    @Test
    void a_refused_tc_program_fails_the_attach_before_any_sysctl_is_changed() throws Exception {
        byte[] unsafeIngress = Clang.compileBpf("""
                #include "abi/maps.h"
                SEC("tc") int weir_ingress(struct __sk_buff *c) { return *(char *)(long)c->data; }
                #define PASSING(name) SEC("tc") int name(struct __sk_buff *c) { return 0; }
                PASSING(weir_egress)
                PASSING(weir_wait)
                PASSING(weir_explain)
                """);

        withObject("weir_tc", unsafeIngress, dataplane -> {
            String forwarding = KernelFile.text("/proc/sys/net/ipv4/conf/lo/forwarding");
            assertThatThrownBy(() -> dataplane.apply(new Write.Attach("lo", new Image.Hook(1, XdpMode.TC))))
                    .hasStackTraceContaining("invalid access to packet");
            assertThat(KernelFile.text("/proc/sys/net/ipv4/conf/lo/forwarding")).isEqualTo(forwarding);
            assertThat(KernelFile.text("/proc/sys/net/ipv4/conf/lo/accept_local"))
                    .isEqualTo("0");
            assertThat(dataplane.read().hooks()).isEmpty();
        });
    }

    @Test
    void a_refused_flow_command_program_fails_the_load_with_replication_and_otherwise_its_first_use() {
        byte[] unsafeCommands = Clang.compileBpf("""
                #include "abi/maps.h"
                SEC("tc") int weir_order(struct __sk_buff *c) { return *(char *)(long)c->data; }
                """);
        ObjectFiles files = new ObjectFiles(List.of("weir_order"), Map.of("weir_order", unsafeCommands));

        assertThatThrownBy(() -> LoadedObjects.load(files, new Sizes(1000, false, 1000), Map.of())
                        .close())
                .hasStackTraceContaining("invalid access to packet");
        try (BpfObjects objects = LoadedObjects.load(files, new Sizes(1000), Map.of())) {
            assertThatThrownBy(() -> objects.program(BpfObjects.FLOW_COMMANDS))
                    .hasStackTraceContaining("invalid access to packet");
        }
    }

    /** Runs the check in a new network namespace, on a data path in which one BPF object is replaced. */
    private static void withObject(String name, byte[] object, Consumer<KernelDataplane> check) throws Exception {
        Map<String, byte[]> elf = new LinkedHashMap<>(StubPrograms.files().replacements());
        elf.put(name, object);
        var options = new LoadedPrograms.Options(
                new ObjectFiles(ObjectFiles.NAMES, elf), TcHook.Kind.ofKernel(), Set.of(), _ -> {});
        Path pinPath =
                Path.of("/sys/fs/bpf/weirtest-rp-" + ProcessHandle.current().pid());
        try (Namespaces namespaces = new Namespaces("rp")) {
            NetworkNamespace.run(namespaces.create("lb"), () -> {
                try (KernelDataplane dataplane = KernelDataplane.open(
                        Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(1000), options)) {
                    check.accept(dataplane);
                } finally {
                    Detach.everythingUnder(pinPath);
                }
                return null;
            });
        }
    }
}
