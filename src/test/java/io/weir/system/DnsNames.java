// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.TARGETS_FROM_SRV;

import io.weir.system.Address.Family;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The host names and SRV records that a scenario's configuration refers to. */
final class DnsNames {

    /**
     * Some source routes match clients by host name. That name resolves to this unused address, so those routes affect
     * no traffic.
     */
    static final Address NAMED_SOURCE = new Address(19, 99);

    private DnsNames() {}

    static String srvName(Service service, String proxy, int server, Family family) {
        return "_%s._tcp.%s".formatted(proxy, hostName(service.server(server), family));
    }

    /** Returns the dnsmasq options that define the scenario's SRV records, if there are any. */
    static List<String> srvRecords(Scenario scenario) {
        Set<String> records = new LinkedHashSet<>();
        for (Service service : scenario.services()) {
            for (String proxy : service.has(TARGETS_FROM_SRV) ? service.proxies() : List.<String>of()) {
                int port = service.targetPort(service.ports(proxy).getFirst());
                Service.SERVERS.forEach(server -> service.targetFamilies().forEach(family -> {
                    String host = hostName(service.server(server), family);
                    records.add("--host-record=%s,%s"
                            .formatted(host, service.server(server).text(family)));
                    records.add("--srv-host=%s,%s,%d".formatted(srvName(service, proxy, server, family), host, port));
                }));
            }
        }
        return List.copyOf(records);
    }

    /** Returns the content of the nodes' /etc/hosts. */
    static String hostsFile(Configuration configuration) {
        return Stream.concat(
                        configuration.scenario().services().stream()
                                .flatMap(service -> Service.SERVERS.stream().map(service::server)),
                        Stream.of(NAMED_SOURCE).filter(_ -> configuration.hasNamedSource()))
                .distinct()
                .flatMap(address -> Stream.of(Family.values())
                        .map(family -> address.text(family) + " " + hostName(address, family) + "\n"))
                .collect(Collectors.joining());
    }

    static String hostName(Address address, Family family) {
        return "host%d-ipv%s.test".formatted(address.host(), family == Family.V4 ? 4 : 6);
    }
}
