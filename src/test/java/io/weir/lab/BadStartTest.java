package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigText;
import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.Listen;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.Clang;
import io.weir.testing.LabTest;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests startup errors of {@code weir run}. Each must print one clear line, return the right exit code, and leave the
 * host unchanged.
 */
@LabTest
class BadStartTest {

    private static Site site;
    private static Path xdpProgram;
    private static int tests;

    private final Weir weir = new Weir(site.balancer(), "weir" + ++tests);
    private List<String> before = Traces.of(site.balancer());

    @BeforeAll
    static void build() throws IOException {
        site = Site.twoArm(1, Frames.WHOLE);
        xdpProgram = Files.write(site.lab().file("other.o"), Clang.object("""
                #include <linux/bpf.h>
                #include <bpf/bpf_helpers.h>
                SEC("xdp") int somebody_else(struct xdp_md *context) { return XDP_PASS; }
                """));
    }

    @AfterEach
    void removeXdpProgram() {
        site.balancer().ip("link set front xdpgeneric off", "link set front xdpdrv off");
    }

    @AfterAll
    static void close() {
        site.close();
    }

    @Test
    void weir_run_without_privileges_reports_the_missing_capability() {
        Path config = write(site.desired(Settings.DEFAULT.withPinPath(weir.pins()), 100));
        Program.End end = weir.start(
                        List.of("setpriv", "--inh-caps=-all", "--bounding-set=-all"), "run", "-c", config.toString())
                .end();

        refused(end, 4, "weir: run: CAP_NET_ADMIN and CAP_BPF and CAP_PERFMON missing, even for root: ");
        assertThat(end.errors()).hasSize(1);
        assertThat(end.output()).isEmpty();
        nothingIsLeft();
    }

    @Test
    void weir_run_reports_the_name_of_a_missing_interface() {
        Proxy proxy = site.desired(Settings.DEFAULT, 100).proxies().getFirst();
        Listen listen = new Listen(
                List.of("eth77"),
                Site.PORT,
                proxy.listen().address(),
                proxy.listen().protocols());
        Desired desired = new Desired(List.of(Site.proxy("web", listen, proxy.defaultGroup())), Settings.DEFAULT);

        refused(weir.begin(desired).end(), 1, "eth77");
        nothingIsLeft();
    }

    /** Omits XdpMode.AUTO, which tolerates an existing XDP program and is tested in {@link SharedHostCases}. */
    @ParameterizedTest
    @EnumSource(names = {"NATIVE", "GENERIC"})
    void weir_run_reports_an_existing_xdp_program_and_does_not_replace_it(XdpMode mode) {
        String how = mode == XdpMode.GENERIC ? "xdpgeneric" : "xdpdrv";
        site.balancer().run("ip link set front " + how + " obj " + xdpProgram + " sec xdp");
        before = Traces.of(site.balancer());

        Program node = weir.begin(site.desired(Settings.DEFAULT.withXdpMode(mode), 100));

        refused(node.end(), 1, "front already has an XDP program", "which is not weir's");
        nothingIsLeft();
        assertThat(site.balancer().run("bpftool net show"))
                .contains("front")
                .contains(mode == XdpMode.GENERIC ? "generic" : "driver");
    }

    @Test
    void a_pin_path_outside_of_a_bpf_file_system_is_refused() {
        Path elsewhere = site.lab().file("pins");
        Path config = write(site.desired(Settings.DEFAULT.withPinPath(elsewhere), 100));

        Program.End end = weir.start(List.of(), "run", "-c", config.toString()).end();

        refused(end, 1, elsewhere + " does not lie in a BPF file system");
        assertThat(elsewhere).doesNotExist();
        nothingIsLeft();
    }

    @Test
    void weir_run_fails_if_the_pin_path_holds_pins_of_another_program() throws IOException {
        // Pin an unrelated BPF map under the pin path. Weir must name that map in its error, and must not delete it.
        Files.createDirectories(weir.pins());
        Path foreign = weir.pins().resolve("somebodys");
        Run.command(
                "bpftool",
                "map",
                "create",
                foreign.toString(),
                "type",
                "array",
                "key",
                "4",
                "value",
                "4",
                "entries",
                "1",
                "name",
                "somebodys");

        refused(weir.begin(site.desired(Settings.DEFAULT, 100)).end(), 1, "somebodys");

        assertThat(foreign).exists();
        assertThat(Traces.of(site.balancer())).containsExactlyElementsOf(before);
        try (var left = Files.list(weir.pins())) {
            assertThat(left).containsExactly(foreign);
        }
    }

    @Test
    void a_duplicate_listener_is_refused_and_both_locations_are_reported() {
        Proxy proxy = site.desired(Settings.DEFAULT, 100).proxies().getFirst();
        Desired desired = new Desired(
                List.of(proxy, Site.proxy("again", proxy.listen(), proxy.defaultGroup())),
                Settings.DEFAULT.withPinPath(weir.pins()));

        refused(weir.begin(ConfigText.of(desired)).end(), 2, "proxies[0].listen", "proxies[1].listen", "twice");
        nothingIsLeft();
    }

    private Path write(Desired desired) {
        return site.lab().write("config.edn", ConfigText.of(desired));
    }

    /**
     * Asserts that Weir exited with this status and one error line, without a stack trace. The line must contain all
     * {@code names}.
     */
    static void refused(Program.End end, int status, String... names) {
        List<String> complaints =
                end.errors().stream().filter(line -> line.startsWith("weir: ")).toList();
        assertThat(complaints).as(end.toString()).hasSize(1);
        assertThat(complaints.getFirst()).contains(names);
        assertThat(end.errors()).noneMatch(line -> line.startsWith("\tat ") || line.contains("Exception"));
        assertThat(end.status()).as(end.toString()).isEqualTo(status);
        Proof.say("refused with %d: %s", end.status(), complaints.getFirst());
    }

    private void nothingIsLeft() {
        assertThat(weir.pins()).doesNotExist();
        assertThat(Traces.of(site.balancer())).containsExactlyElementsOf(before);
    }
}
