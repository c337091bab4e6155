package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.Pins;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import io.weir.testing.Run;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests pin paths that are symbolic links or mount points. */
@LabTest
class PinPathTest {

    private final Namespaces namespaces = new Namespaces("pp");
    private final Path pinPath =
            Path.of("/sys/fs/bpf/weirtest-pp-" + ProcessHandle.current().pid());
    private final Path symlink = pinPath.resolveSibling(pinPath.getFileName() + "-alias");

    @BeforeEach
    void prepare() throws Exception {
        namespaces.create("lb");
        namespaces.create("peer");
        namespaces.connect("lb", "front", "peer", "eth0");
        Files.createDirectories(pinPath);
        Files.createSymbolicLink(symlink, pinPath);
    }

    @AfterEach
    void cleanUp() throws Exception {
        NetworkNamespace.run(namespaces.path("lb"), () -> Detach.everythingUnder(pinPath));
        Files.deleteIfExists(symlink);
        namespaces.close();
    }

    @Test
    void a_data_path_pinned_through_a_symlink_can_be_detached_by_its_real_path() throws Exception {
        Settings settings = Settings.DEFAULT.withPinPath(symlink).withMaxConnections(1000);
        List<String> report = NetworkNamespace.run(namespaces.path("lb"), () -> {
            try (KernelDataplane dataplane = KernelDataplane.open(settings, StubPrograms.files(), Set.of())) {
                int index = NetworkInterfaces.index("front").orElseThrow();
                dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.TC)));
            }
            return Detach.everythingUnder(pinPath);
        });
        assertThat(report).contains("restored net.ipv4.conf.front.forwarding = 0");
    }

    @Test
    void a_mount_point_can_be_the_pin_path_and_stays_mounted_after_a_detach(@TempDir Path mount) throws Exception {
        Run.command("mount", "-t", "bpf", "bpf", mount.toString());
        try {
            Settings settings = Settings.DEFAULT.withPinPath(mount).withMaxConnections(1000);
            List<String> report = NetworkNamespace.run(namespaces.path("lb"), () -> {
                for (int process = 1; process <= 2; process++) {
                    try (KernelDataplane dataplane = KernelDataplane.open(settings, StubPrograms.files(), Set.of())) {
                        int index = NetworkInterfaces.index("front").orElseThrow();
                        dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.NATIVE)));
                        assertThat(dataplane.read().hooks()).containsOnlyKeys("front");
                    }
                }
                return Detach.everythingUnder(mount);
            });
            assertThat(report).contains("detached xdp@front", "removed " + mount.resolve("links"));
            assertThat(PinDirectory.children(mount))
                    .allMatch(entry -> PinDirectory.name(entry).contains("."));
            assertThat(Pins.isBpfFileSystem(mount)).isTrue();
        } finally {
            Run.command("umount", mount.toString());
        }
    }

    @Test
    void a_pin_path_is_canonicalized_even_if_it_does_not_exist_yet() {
        assertThat(Pins.canonical(symlink.resolve("later/../below"))).isEqualTo(pinPath.resolve("below"));
        assertThat(Pins.canonical(Path.of("/sys/fs/bpf/x/y"))).isEqualTo(Path.of("/sys/fs/bpf/x/y"));
    }
}
