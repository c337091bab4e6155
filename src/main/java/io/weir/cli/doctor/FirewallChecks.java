// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import io.weir.config.setup.Network;
import io.weir.model.Cluster;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.node.host.Finding;
import io.weir.node.host.HostListeners;
import io.weir.node.host.Obstacles;
import io.weir.node.vip.KeepalivedFile;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Checks that the host's firewall accepts traffic from cluster peers, VRRP adverts and BFD packets. */
final class FirewallChecks {

    private final Obstacles obstacles = Obstacles.ofThisHost();

    List<Finding> peers(Cluster cluster, Network network) {
        return cluster.seeds().stream()
                .flatMap(seed -> Stream.ofNullable(new InetSocketAddress(seed.host(), seed.port()).getAddress()))
                .map(IpAddress::of)
                .flatMap(peer -> network.interfaceTo(peer).stream()
                        .flatMap(via -> obstacles.ofPeers(via, peer.family(), cluster.bindPort()).stream()))
                .toList();
    }

    /** Checks that the firewall accepts VRRP adverts. Each instance uses IPv4 or IPv6, depending on its first VIP. */
    List<Finding> adverts(KeepalivedFile file) {
        List<Finding> findings = new ArrayList<>();
        file.interfaces()
                .forEach((instance, link) -> file.instances().entrySet().stream()
                        .filter(vip -> vip.getValue().equals(instance))
                        .findFirst()
                        .flatMap(vip -> obstacles.ofAdverts(link, vip.getKey().family()))
                        .ifPresent(findings::add));
        return findings;
    }

    /**
     * Checks that the firewall accepts BFD packets on the listening interfaces, where the routers are assumed to be.
     */
    List<Finding> bfd(Desired desired) {
        return HostListeners.interfaces(desired).stream()
                .flatMap(name -> Stream.of(Family.values()).flatMap(family -> obstacles.ofBfd(name, family).stream()))
                .toList();
    }
}
