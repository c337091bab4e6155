// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.engine.image.Write;
import io.weir.flow.FlowRecord;
import io.weir.model.Cluster;
import io.weir.model.ControlPlane;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;

/** Opens a data path with clustering enabled, and builds sample flows of a simulated peer. */
abstract class PeerFlowsFixture {

    static final NodeId PEER = new NodeId("peer");
    static final Map<Integer, String> PROXIES = Map.of(3, "web");

    /** More flows than fit into one batch of a table scan. */
    static final int FLOWS = 10_000;

    final Path pinPath =
            Path.of("/sys/fs/bpf/weirtest-pf-" + ProcessHandle.current().pid());

    @AfterEach
    void cleanUp() {
        Detach.everythingUnder(pinPath);
    }

    Settings settings(int maxConnections) {
        return Settings.DEFAULT
                .withPinPath(pinPath)
                .withMaxConnections(maxConnections)
                .withControl(control());
    }

    KernelDataplane open(int maxConnections) {
        KernelDataplane dataplane = KernelDataplane.open(settings(maxConnections), StubPrograms.files(), Set.of());
        dataplane.apply(new Write.PutTarget(1, target(0)));
        dataplane.apply(new Write.PutTarget(2, target(1)));
        return dataplane;
    }

    /** Returns the default control plane settings, but with clustering enabled. */
    private static ControlPlane control() {
        ControlPlane defaults = ControlPlane.DEFAULT;
        Cluster defaultCluster = Cluster.DEFAULT;
        return new ControlPlane(
                defaults.health(),
                defaults.drains(),
                defaults.loadBalancing(),
                defaults.rateLimits(),
                defaults.metrics(),
                defaults.adminApi(),
                defaults.accessLog(),
                defaults.dnsCache(),
                defaults.circuitBreaker(),
                new Cluster(
                        true,
                        defaultCluster.nodeId(),
                        defaultCluster.bindAddress(),
                        defaultCluster.bindPort(),
                        defaultCluster.advertiseAddress(),
                        defaultCluster.seeds(),
                        defaultCluster.gossip(),
                        defaultCluster.detection(),
                        defaultCluster.sync(),
                        defaultCluster.keyringFile(),
                        defaultCluster.insecure()),
                Optional.empty());
    }

    /** Creates an IPv4 flow for an even number, and an IPv6 flow for an odd number. */
    static FlowRecord flow(int number) {
        boolean isIpv4 = number % 2 == 0;
        return new FlowRecord(
                number % 3 == 0 ? Protocol.UDP : Protocol.TCP,
                new Flow.Peer(IpAddress.parse(isIpv4 ? "192.0.2.10" : "2001:db8:c::10"), 1 + number),
                new Flow.Peer(IpAddress.parse(isIpv4 ? "203.0.113.1" : "2001:db8:a::1"), 80),
                target(number),
                "web",
                Duration.ofMinutes(2),
                Duration.ofSeconds(1));
    }

    static Endpoint target(int number) {
        return Endpoint.of(number % 2 == 0 ? "10.0.0.1" : "2001:db8:1::1", 8080);
    }
}
