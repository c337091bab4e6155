package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.node.host.PinLock;
import io.weir.node.host.RuntimeFile;
import io.weir.node.reload.ReloadRecord;
import java.io.IOException;
import java.util.List;

/**
 * Checks that {@code weir detach} leaves no BPF program, map, pin, qdisc, changed sysctl or runtime file behind.
 *
 * <p>Create this object before the node first starts. In the last test of the class, end the node with {@link #stop} or
 * {@link #kill}, and then call {@link #assertDetachLeavesNothing}.
 */
final class DetachCheck {

    private final Host host;
    private final Weir weir;
    private final String device;
    private final List<String> initialHostState;

    private String scenario;
    private List<EchoClient> connections;
    private KernelIds ids;
    private long changedLines;

    /**
     * Turns IP forwarding off, and records the host's state for later comparison.
     *
     * @param device the client-facing interface
     */
    DetachCheck(Host host, Weir weir, String device) {
        this.host = host;
        this.weir = weir;
        this.device = device;
        host.sysctl("net.ipv4.ip_forward=0", "net.ipv6.conf.all.forwarding=0");
        this.initialHostState = KernelNetworkState.of(host);
    }

    /**
     * Returns the configuration of a proxy with a loopback target. Weir changes a sysctl for such a target, so the test
     * can check that {@code weir detach} restores the sysctl.
     */
    String loopbackProxy() {
        return """
                {:name "local" :listen {:interfaces ["%s"] :address "%s" :port 82} :default-target "127.0.0.1:82"}
                """.formatted(device, Site.VIP_V4);
    }

    /** Opens connections from the client, and ends the node with SIGTERM. The data path must keep forwarding. */
    void stop(Program node, Host client, String mode) throws IOException {
        recordRunningNode(client, mode);
        scenario = mode + ", after SIGTERM";
        node.stop();
        connections.getFirst().request();
    }

    /** Like {@link #stop}, but with SIGKILL, which leaves the node's runtime files behind. */
    void kill(Program node, Host client, String mode) throws IOException {
        recordRunningNode(client, mode);
        scenario = mode + ", after kill -9";
        node.kill();
        assertThat(ReloadRecord.configuration(ReloadRecord.of(weir.pinPath()))).isRegularFile();
        connections.getFirst().request();
    }

    private void recordRunningNode(Host client, String mode) throws IOException {
        connections = ParallelClients.open(40, () -> EchoClient.tcp(client, Site.VIP_V4, Site.PORT));
        for (EchoClient connection : connections) {
            connection.request();
        }
        assertThat(weir.attachMode(device)).isEqualTo(mode);
        List<String> changed = KernelNetworkState.of(host).stream()
                .filter(line -> !initialHostState.contains(line))
                .toList();
        assertThat(changed)
                .anyMatch(line -> line.matches("net\\.ipv4\\..*\\.forwarding = 1"))
                .anyMatch(line -> line.matches("net\\.ipv6\\..*forwarding = 1"))
                .anyMatch(line -> line.endsWith(".route_localnet = 1"));
        changedLines = changed.size();
        ids = KernelIds.pinnedUnder(weir.pinPath());
        assertThat(ids.maps()).hasSizeGreaterThan(10);
        assertThat(ids.programs()).isNotEmpty();
    }

    /** Runs {@code weir detach}, and asserts that it leaves nothing on the host except the given files. */
    void assertDetachLeavesNothing(RuntimeFile... expectedFiles) {
        assertThat(weir.detach()).isNotEmpty();

        assertThat(weir.pinPath()).doesNotExist();
        for (RuntimeFile file : expectedFiles) {
            file.of(weir.pinPath()).remove();
        }
        String labName = weir.pinPath().getParent().getFileName().toString();
        assertThat(host.run("ls -AR /run/weir"))
                .doesNotContain(labName, String.valueOf(PinLock.pathHash(weir.pinPath())));
        assertThat(KernelNetworkState.of(host)).containsExactlyElementsOf(initialHostState);
        Await.until("the kernel has freed " + ids, ids::areFreed);
        Measurements.report(
                "%s: detach removed %d maps, %d programs and %d links, and restored %d lines of settings",
                scenario, ids.maps().size(), ids.programs().size(), ids.links().size(), changedLines);
        assertThat(weir.detach()).containsExactly("nothing is attached under " + weir.pinPath());
        connections.forEach(EchoClient::close);
    }
}
