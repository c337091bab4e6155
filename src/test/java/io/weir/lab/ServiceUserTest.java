package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.Mode;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.testing.LabTest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests a node that runs as a non-root user, as the manual describes, while root runs weir commands against it. */
@LabTest
class ServiceUserTest {

    static final String UID = "64321";

    /**
     * The capabilities that the systemd unit in the manual grants, plus dac_read_search. The service user needs
     * dac_read_search in this test, because the Weir build belongs to root.
     */
    private static final String CAPABILITIES = "-all,+bpf,+net_admin,+perfmon,+dac_read_search";

    static final List<String> AS_USER = List.of(
            "setpriv",
            "--reuid=" + UID,
            "--regid=" + UID,
            "--clear-groups",
            "--inh-caps=" + CAPABILITIES,
            "--ambient-caps=" + CAPABILITIES,
            "--bounding-set=" + CAPABILITIES);

    @Test
    void weir_runs_and_restarts_as_a_non_root_user() throws Exception {
        try (Site site = Site.twoArm(1, Frames.OFFLOADED)) {
            Weir weir = new Weir(site.balancer(), "weir");
            Path runDirectory = site.lab().file("run");
            site.balancer().run("install -d -o " + UID + " " + runDirectory + " " + weir.pinPath());
            Desired base = site.desired(Settings.DEFAULT, 100);
            Proxy fullNat = base.proxies().getLast().with(ProxyOption.MODE, Mode.FULL_NAT);
            weir.writeConfig(
                    weir.configText(new Desired(List.of(base.proxies().getFirst(), fullNat), base.settings())));
            String config = site.lab().file("weir.edn").toString();
            for (String expectedLog : List.of("created new maps", "adopted ")) {
                Program program = weir.start(withRunDirectory(runDirectory, AS_USER), "run", "-c", config);
                program.awaitLine(line -> line.contains(" ready: "));
                assertThat(program.errors()).anyMatch(line -> line.contains(expectedLog));
                try (EchoClient connection = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
                    assertThat(connection.request()).isEqualTo("web1");
                }
                try (EchoClient translated = EchoClient.tcp(site.client(), Site.VIP_V6, Site.PORT)) {
                    assertThat(translated.requestDetails().address()).isEqualTo("fd80:1::1");
                }
                program.stop();
            }

            List<String> detachOutput = weir.start(
                            withRunDirectory(runDirectory, List.of()),
                            "detach",
                            "--pin-path",
                            weir.pinPath().toString())
                    .awaitSuccess();

            assertThat(detachOutput).contains("detached tc-ingress@front");
            assertThat(site.balancer().run("find " + runDirectory + " -type f -size +0"))
                    .isEmpty();
        }
    }

    /**
     * Wraps a command so that it gets a private /run/weir. The given directory is mounted there, and hides the host's
     * shared directory.
     */
    static List<String> withRunDirectory(Path runDirectory, List<String> command) {
        List<String> wrapped = new ArrayList<>(List.of(
                "unshare",
                "--mount",
                "--propagation=private",
                "sh",
                "-c",
                "mkdir -p /run/weir && mount --bind " + runDirectory + " /run/weir && exec \"$@\"",
                "sh"));
        wrapped.addAll(command);
        return wrapped;
    }
}
