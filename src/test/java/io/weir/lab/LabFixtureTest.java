package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.testing.LabTest;
import io.weir.testing.Run;
import java.nio.file.Files;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the lab's network setup, without running Weir. If this test fails, the fault is in the lab, not in Weir. */
@LabTest
class LabFixtureTest {

    @ParameterizedTest
    @EnumSource
    void servers_are_reachable_through_the_router_in_both_topologies(Frames frames) throws Exception {
        for (Site site : new Site[] {Site.twoArm(1, frames), Site.oneArm(1, frames)}) {
            try (site) {
                for (var server : new io.weir.model.Endpoint[] {site.serverV4(1), site.serverV6(1)}) {
                    String address = server.address().toString();
                    try (EchoClient tcp = EchoClient.tcp(site.client(), address, server.port());
                            EchoClient udp = EchoClient.udp(site.client(), address, server.port())) {
                        assertThat(tcp.request()).isEqualTo("web1");
                        assertThat(udp.request("x".repeat(8192))).isEqualTo("web1");
                    }
                }
            }
        }
    }

    @Test
    void closing_a_lab_removes_all_its_resources() {
        String namespace;
        java.nio.file.Path file;
        Program program;
        try (Lab lab = new Lab()) {
            Host host = lab.host("one");
            namespace = host.namespace();
            program = host.start("sleep", "1000");
            file = lab.write("file", "text");
            assertThat(Run.command("ip", "netns", "list")).contains(namespace);
        }

        assertThat(Run.command("ip", "netns", "list")).doesNotContain(namespace);
        assertThat(program.isAlive()).isFalse();
        assertThat(file).doesNotExist();
        assertThat(Files.exists(file.getParent())).isFalse();
    }
}
