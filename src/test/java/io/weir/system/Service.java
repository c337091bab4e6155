// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BACKUP;
import static io.weir.system.Feature.BGP;
import static io.weir.system.Feature.CROSS_FAMILY;
import static io.weir.system.Feature.DSR;
import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.IPV4;
import static io.weir.system.Feature.LOCAL_ADDRESS;
import static io.weir.system.Feature.MIN_TARGETS;
import static io.weir.system.Feature.NO_ADDRESS;
import static io.weir.system.Feature.ONE_SWITCH;
import static io.weir.system.Feature.PORT_RANGE;
import static io.weir.system.Feature.PROXY_V1;
import static io.weir.system.Feature.PROXY_V2;
import static io.weir.system.Feature.SERVERS_ON_NODES;
import static io.weir.system.Feature.SHARED_TARGETS;
import static io.weir.system.Feature.SOURCE_ADDRESSES;

import io.weir.system.Address.Family;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * A test service with its own VIP, ports, clients and three servers. It consists of one proxy, or of two proxies that
 * share their targets.
 *
 * @param features the features of this service and of the whole scenario
 */
record Service(int number, Set<Feature> features) {

    static final List<Integer> SERVERS = List.of(0, 1, 2);
    static final String ROUTED_NAME = "routed.test";

    /** The servers behind each route. The tests never disable server 2, so no route runs out of servers. */
    enum Route {
        DEFAULT(SERVERS),
        BY_SOURCE(List.of(1, 2)),
        BY_NAME(List.of(0, 2));

        final List<Integer> servers;

        Route(List<Integer> servers) {
            this.servers = servers;
        }
    }

    boolean has(Feature feature) {
        return features.contains(feature);
    }

    String name() {
        return "p" + number;
    }

    List<String> proxies() {
        return has(SHARED_TARGETS) ? List.of(name(), name() + "b") : List.of(name());
    }

    /** The address families of the clients. */
    List<Family> families() {
        return has(DUAL_STACK) ? List.of(Family.values()) : List.of(has(IPV4) ? Family.V4 : Family.V6);
    }

    /** Returns the address family (IPv4 or IPv6) of the targets that serve clients of the given address family. */
    Family targetFamily(Family clientFamily) {
        if (!has(CROSS_FAMILY)) {
            return clientFamily;
        }
        boolean hasIpv6Targets = has(DUAL_STACK) ? number % 2 == 0 : has(IPV4);
        return hasIpv6Targets ? Family.V6 : Family.V4;
    }

    List<Family> targetFamilies() {
        return families().stream().map(this::targetFamily).distinct().toList();
    }

    /** Whether the configuration lists the VIPs explicitly. */
    boolean listsVips() {
        return !has(NO_ADDRESS) && !has(LOCAL_ADDRESS);
    }

    Address vip() {
        return new Address(has(BGP) ? Address.ROUTED : Address.FRONT, 80 + number);
    }

    /** The first of the ten ports that belong to this service. */
    int firstPort() {
        return 8000 + 10 * number;
    }

    List<Integer> ports(String proxy) {
        int first = firstPort() + 2 * proxies().indexOf(proxy);
        return has(PORT_RANGE) ? List.of(first, first + 1) : List.of(first);
    }

    /** Whether the servers listen on the client's destination port, so that Weir leaves the port unchanged. */
    boolean keepsPort() {
        return has(DSR) || has(PORT_RANGE) && listsVips();
    }

    int targetPort(int port) {
        return keepsPort() ? port : firstPort() + 1000;
    }

    List<Integer> serverPorts() {
        return proxies().stream()
                .flatMap(proxy -> ports(proxy).stream())
                .map(this::targetPort)
                .distinct()
                .toList();
    }

    boolean targetsHavePort() {
        return !(keepsPort() && has(PORT_RANGE));
    }

    /** A client's address as it arrives at Weir. */
    Address visibleAddress(Address client) {
        return has(Feature.CLIENTS_BEHIND_NAT) && client.net() > Address.ROUTED ? client.translated() : client;
    }

    int serverNet() {
        return has(ONE_SWITCH) ? Address.FRONT : Address.BACK;
    }

    boolean isOnNode(int server) {
        return has(SERVERS_ON_NODES) && server < 2;
    }

    Address server(int server) {
        return isOnNode(server) ? Address.node(serverNet(), server) : new Address(serverNet(), 21 + server);
    }

    /** The name of a target in the admin API. */
    String targetId(String proxy, int server, Family family) {
        return server(server)
                .withPort(family, targetsHavePort() ? targetPort(ports(proxy).getFirst()) : "any");
    }

    List<String> targetIds(String proxy, int server) {
        return targetFamilies().stream()
                .map(family -> targetId(proxy, server, family))
                .toList();
    }

    boolean isBackup(int server) {
        return has(BACKUP) && server >= (has(MIN_TARGETS) ? 2 : 1);
    }

    boolean usesProxyProtocol() {
        return has(PROXY_V1) || has(PROXY_V2);
    }

    /** Whether the service's configuration lists its NAT source addresses explicitly. */
    boolean listsSourceAddresses() {
        // With IPv4/IPv6 translation, Weir may default to the node's own address as the source. Connections would not
        // survive a failover then, so those setups need an explicit address too.
        return has(SOURCE_ADDRESSES) || has(CROSS_FAMILY) && has(ONE_SWITCH) && !(has(DUAL_STACK) && listsVips());
    }

    /** Returns the NAT source addresses, which a server may see instead of the client's address. */
    List<Address> sourceAddresses() {
        if (has(BGP)) {
            return IntStream.range(0, 3)
                    .mapToObj(node -> Address.node(has(Feature.SOURCE_NETWORKS) ? Address.SOURCES : serverNet(), node))
                    .toList();
        }
        if (listsSourceAddresses()) {
            return List.of(new Address(serverNet(), 180 + number));
        }
        return List.of(has(GATEWAY) ? new Address(serverNet(), 254) : vip());
    }

    @Override
    public String toString() {
        return name() + " "
                + features.stream()
                        .filter(feature -> feature.kind.compareTo(Feature.Kind.MODE) >= 0)
                        .toList();
    }
}
