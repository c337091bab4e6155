// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BGP;
import static io.weir.system.Feature.CLIENTS_ON_NODES;
import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.HAIRPIN;
import static io.weir.system.Feature.HASHED_PERSISTENCE;
import static io.weir.system.Feature.HOST_NAMES;
import static io.weir.system.Feature.LOCAL_ADDRESS;
import static io.weir.system.Feature.MAX_CONNECTIONS;
import static io.weir.system.Feature.NO_ADDRESS;
import static io.weir.system.Feature.ONE_SWITCH;
import static io.weir.system.Feature.PERSISTENCE_PREFIX;
import static io.weir.system.Feature.PORT_RANGE;
import static io.weir.system.Feature.REVISION;
import static io.weir.system.Feature.SERVER_RESETS;
import static io.weir.system.Feature.SMALL_BACKLOG;
import static io.weir.system.Feature.SOURCE_NETWORKS;
import static io.weir.system.Feature.TARGETS_FROM_SRV;
import static io.weir.system.Feature.TARGET_CHECK;
import static io.weir.system.Feature.TARGET_FILES;
import static io.weir.system.Feature.TARGET_NAMES;
import static io.weir.system.Feature.UDP;
import static io.weir.system.Feature.WEIGHTS;
import static io.weir.system.Feature.XDP_GENERIC;
import static io.weir.system.Feature.XDP_NATIVE;

import io.weir.system.Address.Family;
import io.weir.system.Service.Route;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Generates a scenario's configuration file.
 *
 * @param hasNamedSource whether to add a route that matches clients by host name
 */
record Configuration(Scenario scenario, Version version, Optional<AccessListFiles> lists, boolean hasNamedSource) {

    static final int CLUSTER_PORT = 7946;
    static final int HELLO_TIMEOUT_MS = 2500;

    /** The TCP idle timeout with {@link Feature#SHORT_TIMEOUTS}. */
    static final int IDLE_TIMEOUT_SEC = 5;

    /** The index of the server that {@link Version#SERVER_REMOVED} removes. */
    static final int REMOVED_SERVER = 1;

    /** The variants of the configuration. A test switches between them with a reload or a revision. */
    enum Version {
        FIRST,
        SERVER_REMOVED,
        WEIGHTS_CHANGED
    }

    Configuration(Scenario scenario, Version version) {
        this(scenario, version, Optional.empty(), false);
    }

    Configuration with(Version other) {
        return new Configuration(scenario, other, lists, hasNamedSource);
    }

    Configuration with(AccessListFiles files) {
        return new Configuration(scenario, version, Optional.of(files), hasNamedSource);
    }

    private boolean usesLocalClientsKey(Service service) {
        return service.number() % 2 == 0 && !scenario.releasedKeysOnly();
    }

    Configuration withNamedSource(boolean enabled) {
        return new Configuration(scenario, version, lists, enabled);
    }

    /** Returns the text of one node's configuration file. */
    String nodeText(int node, Path pinPath, Path birdSocket, Path hook, int maxConnections) {
        int net = scenario.serverNet();
        List<String> nodeSettings = new ArrayList<>();
        nodeSettings.add(
                ":pin-path \"%s\" :admin-api {:enabled true} :max-connections %d".formatted(pinPath, maxConnections));
        nodeSettings.add(":commands {\"notify\" [\"/bin/true\"] \"cloud\" [\"/bin/sh\" \"%s\"]}".formatted(hook));
        if (scenario.has(Feature.ADDRESS_HOOK)) {
            nodeSettings.add(":address-hook \"cloud\"");
        }
        nodeSettings.add(":cluster {:enabled true :insecure true :node-id \"lb%d\" :bind-address \"%s\" :seeds %s}"
                .formatted(
                        node,
                        Address.node(net, node).text(Family.V4),
                        ednVector(IntStream.range(0, scenario.nodeCount())
                                .mapToObj(peer -> Address.node(net, peer).withPort(Family.V4, CLUSTER_PORT)))));
        if (!scenario.has(ONE_SWITCH)) {
            Address source = scenario.has(BGP)
                    ? Address.node(scenario.has(SOURCE_NETWORKS) ? Address.SOURCES : net, node)
                    : new Address(net, 254);
            nodeSettings.add(
                    ":source-addresses " + ednVector(Stream.of(Family.values()).map(source::text)));
        }
        if (scenario.has(BGP)) {
            nodeSettings.add(":bgp {:enabled true :control-socket \"%s\"}".formatted(birdSocket));
        }
        if (scenario.has(SOURCE_NETWORKS)) {
            nodeSettings.add(
                    ":source-networks " + ednVector(Stream.of(Family.values()).map(Bgp::sourceNetwork)));
        }
        nodeSettings.add(":xdp-mode "
                + (scenario.has(XDP_NATIVE) ? ":native" : scenario.has(XDP_GENERIC) ? ":generic" : ":auto"));
        nodeSettings.add(":revisions " + scenario.has(REVISION));
        return text(nodeSettings);
    }

    /** Returns the part of the configuration that all nodes share, for submission as a revision. */
    String sharedText() {
        return text(List.of());
    }

    private String text(List<String> nodeSettings) {
        String proxies = scenario.services().stream()
                .flatMap(service -> service.proxies().stream().map(proxy -> proxy(service, proxy)))
                .collect(Collectors.joining("\n  "));
        // With a short interval, a peer's count would rarely be out of date when the connections move.
        int drainCheckMs = scenario.has(Feature.DRAIN_FAILOVER) ? 2000 : 200;
        // The flows of closed connections must outlast a quick failback.
        int closingTimeoutSec = scenario.has(Feature.QUICK_FAILBACK) ? 10 : 3;
        return """
                {:proxies
                 [%s]
                 :settings
                 {:closing-timeout-sec %d :udp-timeout-sec 3 :recovery-step-sec 0 :drain-check-interval-ms %d%s%s}}
                """.formatted(
                        proxies,
                        closingTimeoutSec,
                        drainCheckMs,
                        rateLimits(),
                        nodeSettings.stream().map(line -> "\n  " + line).collect(Collectors.joining()));
    }

    private String rateLimits() {
        if (!scenario.has(Feature.RATE_LIMITS)) {
            return "";
        }
        String count = scenario.chooseVariant(Feature.RATE_LIMITS, 2) == 0 ? ":attempts" : ":handshakes";
        return "\n  :rate-limits {:per-source %1$s :per-backend %1$s}"
                .formatted("{:requests-per-sec 2000 :burst 2000 :count " + count + "}");
    }

    private String proxy(Service service, String proxy) {
        List<String> lines = new ArrayList<>();
        lines.add(":name \"%s\" :listen %s".formatted(proxy, listen(service, proxy)));
        lines.add(":default-target " + targetGroup(service, proxy, Route.DEFAULT));
        service.features().forEach(feature -> lines.add(featureKeys(feature, service, proxy)));
        if (service.listsSourceAddresses()) {
            lines.add(":source-addresses "
                    + ednVector(Stream.of(Family.values())
                            .map(service.sourceAddresses().getFirst()::text)));
        }
        lines.addAll(List.of(
                sourceRoutes(service, proxy), accessList(service, Feature.ALLOW), accessList(service, Feature.DENY)));
        lines.removeIf(String::isEmpty);
        return "{" + String.join("\n   ", lines) + "}";
    }

    private String listen(Service service, String proxy) {
        List<String> interfaces = new ArrayList<>(List.of("eth0"));
        if (service.has(HAIRPIN) && service.has(GATEWAY)) {
            interfaces.add("eth1");
        }
        if (service.has(CLIENTS_ON_NODES) && !usesLocalClientsKey(service)) {
            interfaces.add("lo");
        }
        String address;
        if (service.has(NO_ADDRESS)) {
            address = "";
        } else if (service.has(LOCAL_ADDRESS)) {
            address = " :address :local";
        } else if (service.has(DUAL_STACK)) {
            address = " :addresses " + ednVector(service.families().stream().map(service.vip()::text));
        } else {
            address = " :address \"%s\""
                    .formatted(service.vip().text(service.families().getFirst()));
        }
        List<Integer> ports = service.ports(proxy);
        return "{:interfaces %s%s %s :protocols %s}"
                .formatted(
                        ednVector(interfaces.stream()),
                        address,
                        service.has(PORT_RANGE)
                                ? ":ports [\"%d-%d\"]".formatted(ports.getFirst(), ports.getLast())
                                : ":port " + ports.getFirst(),
                        service.has(UDP) ? "[:tcp :udp]" : "[:tcp]");
    }

    /** Returns the configuration text that enables a feature in a proxy. */
    private String featureKeys(Feature feature, Service service, String proxy) {
        return switch (feature) {
            case NAT, FULL_NAT, DSR -> ":mode :" + feature;
            // With a shorter timeout, checks of healthy servers fail on a busy machine.
            case HEALTH_CHECK ->
                ":health-check {:interval-ms 2500 :timeout-ms 2500 :unhealthy-threshold 2 :healthy-threshold 1%s}"
                        .formatted(
                                service.targetsHavePort()
                                        ? ""
                                        : " :port " + service.ports(proxy).getFirst());
            case SNI ->
                ":sni-routes [{:sni-hostname \"%s\" %s}]"
                        .formatted(Service.ROUTED_NAME, route(service, proxy, Route.BY_NAME));
            case HELLO_TIMEOUT -> ":hello-timeout-ms " + HELLO_TIMEOUT_MS;
            case STORED_PERSISTENCE ->
                ":session-persistence {:timeout-sec 300 :group \"%s\" %s}"
                        .formatted(
                                service.name(), service.has(PERSISTENCE_PREFIX) ? ":prefix-v4 24" : ":prefix-v6 128");
            // Use a high error threshold with SMALL_BACKLOG or SERVER_RESETS. These features deliberately cause SYN
            // retransmissions or RSTs, which the circuit breaker counts as errors. With a low threshold, the breaker
            // would disable healthy servers.
            case CIRCUIT_BREAKER ->
                ":circuit-breaker {:enabled true :reset-timeout-ms 2000 :min-requests 2 :error-threshold %d}"
                        .formatted(service.has(SMALL_BACKLOG) || service.has(SERVER_RESETS) ? 200 : 2);
            // Clients on the node itself need either :local-clients or a listener on lo. The tests cover both.
            case CLIENTS_ON_NODES -> usesLocalClientsKey(service) ? ":local-clients true" : "";
            // Sometimes omit :cross-family, to test that Weir turns it on automatically.
            case CROSS_FAMILY ->
                service.listsVips()
                                && Stream.of(HOST_NAMES, TARGET_FILES, TARGETS_FROM_SRV)
                                        .noneMatch(service::has)
                                && service.number() > 2
                        ? ""
                        : ":cross-family true";
            case ROUND_ROBIN, LEAST_CONNECTIONS -> ":algorithm :" + feature;
            default -> feature.configText;
        };
    }

    private String sourceRoutes(Service service, String proxy) {
        List<String> sources = new ArrayList<>();
        for (Family family : service.families()) {
            if (service.has(Feature.SOURCE_ROUTE)) {
                sources.add(service.visibleAddress(Address.ROUTED_CLIENT).network(family));
            }
            if (hasNamedSource) {
                sources.add(DnsNames.hostName(DnsNames.NAMED_SOURCE, family));
            }
        }
        return sources.isEmpty()
                ? ""
                : sources.stream()
                        .map(source -> "{:source \"%s\" %s}".formatted(source, route(service, proxy, Route.BY_SOURCE)))
                        .collect(Collectors.joining(" ", ":source-routes [", "]"));
    }

    /**
     * Returns the configuration text of a service's access list: the key {@code :allow} or {@code :deny}, and its
     * value.
     */
    private String accessList(Service service, Feature list) {
        if (lists.isPresent() && list == AccessListFiles.listOf(service)) {
            return ":%s {:file \"%s\"}".formatted(list, lists.get().file(service));
        }
        return service.has(list) ? ":" + list + " " + ednVector(AccessListFiles.fixedPrefixes(service, list)) : "";
    }

    private String route(Service service, String proxy, Route route) {
        return (service.number() % 2 == 0 ? ":target " : ":targets ")
                + targetGroup(service, proxy, route)
                + (service.has(HASHED_PERSISTENCE) ? " :session-persistence true" : "");
    }

    private String targetGroup(Service service, String proxy, Route route) {
        return route.servers.stream()
                .filter(server -> server != REMOVED_SERVER || version != Version.SERVER_REMOVED)
                .flatMap(server -> TargetFiles.containsServer(service, route, server)
                        ? Stream.of(target(
                                        service,
                                        proxy,
                                        route,
                                        server,
                                        service.targetFamilies().getFirst()))
                                // All servers of a route share one target file. Emit the file once, for a server that
                                // the test never removes.
                                .filter(_ -> server == (route == Route.BY_SOURCE ? 2 : 0))
                        : service.targetFamilies().stream()
                                .map(family -> target(service, proxy, route, server, family)))
                .collect(Collectors.joining("\n      ", "[", "]"));
    }

    private String target(Service service, String proxy, Route route, int server, Family family) {
        Address address = service.server(server);
        List<String> keys = new ArrayList<>();
        boolean isInFile = TargetFiles.containsServer(service, route, server);
        keys.add(
                isInFile
                        ? ":file \"%s\"".formatted(TargetFiles.fileName(service, proxy, route))
                        : service.has(TARGETS_FROM_SRV)
                                ? ":srv \"%s\" :dns-refresh-seconds 5 :optional true"
                                        .formatted(DnsNames.srvName(service, proxy, server, family))
                                : service.has(HOST_NAMES)
                                        ? ":host \"%s\" :dns-refresh-seconds 5%s"
                                                .formatted(
                                                        DnsNames.hostName(address, family),
                                                        scenario.releasedKeysOnly() ? "" : " :optional true")
                                        : ":ip \"%s\"".formatted(address.text(family)));
        if (service.targetsHavePort() && !isInFile && !service.has(TARGETS_FROM_SRV)) {
            keys.add(":port " + service.targetPort(service.ports(proxy).getFirst()));
        }
        if (service.has(WEIGHTS)) {
            keys.add(":weight " + weight(server));
        }
        if (service.has(TARGET_NAMES)) {
            keys.add(":name \"%s-%d-%s\"".formatted(service.name(), server, family));
        }
        if (service.has(TARGET_CHECK) && server == 0) {
            keys.add(":health-check {:unhealthy-threshold 3}");
        }
        if (route == Route.DEFAULT && service.isBackup(server)) {
            keys.add(":backup true");
        }
        // Set a connection limit that the test traffic never reaches. If Weir hits this limit, it is wrongly counting
        // closed connections as open.
        if (service.has(MAX_CONNECTIONS)) {
            keys.add(":max-connections 40");
        }
        return "{" + String.join(" ", keys) + "}";
    }

    /** Returns a server's weight in a service with {@link Feature#WEIGHTS}. */
    int weight(int server) {
        return version == Version.FIRST ? 1 + server : 5 - 2 * server;
    }

    /** Returns the name that the admin API uses for a configured target. */
    static String destination(Service service, int server, Family family) {
        if (TargetFiles.containsServer(service, Route.DEFAULT, server)) {
            return "file:" + TargetFiles.fileName(service, service.name(), Route.DEFAULT);
        }
        if (service.has(TARGETS_FROM_SRV)) {
            return "srv:" + DnsNames.srvName(service, service.name(), server, family);
        }
        return hostAndPort(service, service.name(), server, family);
    }

    static String hostAndPort(Service service, String proxy, int server, Family family) {
        String id = service.targetId(proxy, server, family);
        return service.has(HOST_NAMES)
                ? DnsNames.hostName(service.server(server), family) + id.substring(id.lastIndexOf(':'))
                : id;
    }

    private static String ednVector(Stream<String> texts) {
        return texts.map(text -> '"' + text + '"').collect(Collectors.joining(" ", "[", "]"));
    }
}
