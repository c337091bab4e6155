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
import org.junit.jupiter.api.Test;

/** Tests how Weir handles an XDP program that the verifier refuses. The test's programs lack a packet bounds check. */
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
        Map<String, byte[]> elf = new LinkedHashMap<>(StubPrograms.files().replacements());
        elf.put("weir_xdp", unsafeObject);
        var options = new LoadedPrograms.Options(
                new ObjectFiles(ObjectFiles.NAMES, elf), TcHook.Kind.ofKernel(), Set.of(), _ -> {});
        Path pinPath =
                Path.of("/sys/fs/bpf/weirtest-rp-" + ProcessHandle.current().pid());
        try (Namespaces namespaces = new Namespaces("rp")) {
            NetworkNamespace.run(namespaces.create("lb"), () -> {
                try (KernelDataplane dataplane = KernelDataplane.open(
                        Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(1000), options)) {
                    assertThatThrownBy(
                                    () -> dataplane.apply(new Write.Attach("lo", new Image.Hook(1, XdpMode.GENERIC))))
                            .hasMessageContaining("the kernel refused to load the program weir_xdp_generic")
                            .hasMessageNotContaining("driver")
                            .hasStackTraceContaining("invalid access to packet");
                    assertThat(dataplane.read().hooks()).isEmpty();
                } finally {
                    Detach.everythingUnder(pinPath);
                }
                return null;
            });
        }
    }
}
