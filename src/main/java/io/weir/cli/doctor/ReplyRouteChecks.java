// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.config.setup.Network;
import io.weir.model.BgpStatus;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.node.bgp.Announcements;
import io.weir.node.bgp.Bird;
import io.weir.node.bgp.SourcePrefixes;
import io.weir.node.host.Finding;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Checks that BGP announces the source NAT prefixes only to routers on the target-facing interface. Otherwise the
 * targets' replies could arrive on the wrong interface.
 */
record ReplyRouteChecks(Desired desired, Network network) {

    List<Finding> examine() {
        List<Cidr> announced = new Announcements(desired.settings().pinPath()).prefixes();
        List<BgpStatus.Source> sources = SourcePrefixes.of(desired).stream()
                .filter(announced::contains)
                .map(prefix -> new BgpStatus.Source(prefix, Optional.empty()))
                .toList();
        return examine(Bird.status(desired.settings().bgp(), List.of(), sources));
    }

    List<Finding> examine(BgpStatus status) {
        if (status.trouble().isPresent()) {
            return List.of(); // BIRD has a problem, which the class VipChecks already reports
        }
        return status.sources().stream()
                .flatMap(source -> status.isExported(source)
                        ? status.sessions().stream()
                                .filter(session -> session.exports(source.prefix()))
                                .map(session -> checkRouter(source.prefix(), session.neighbor()))
                        : Stream.of(problem(source.notExported())))
                .toList();
    }

    /** @param neighbor the router's address as BIRD prints it. It may end with an interface, as in fe80::1%eth1 */
    private Finding checkRouter(Cidr prefix, String neighbor) {
        String[] parts = neighbor.split("%", 2);
        Optional<String> ingress =
                parts.length == 2 ? Optional.of(parts[1]) : network.interfaceTo(IpAddress.parse(neighbor));
        return Backend.of(desired).stream()
                .filter(backend -> backend.proxy().translatesSource()
                        && backend.proxy().sourceAddresses(desired.settings()).stream()
                                .anyMatch(prefix::contains)
                        && backend.address().family() == prefix.address().family())
                .flatMap(backend -> network.interfaceTo(backend.endpoint()).stream())
                .filter(name -> !ingress.equals(Optional.of(name)))
                .findFirst()
                .map(name -> warning(prefix + " is announced to " + neighbor + ", which is not on " + name
                        + ", the interface to the backends. Connections whose replies come through that router stay"
                        + " half open and are not replicated: export the prefix only to routers on " + name))
                .orElse(good(prefix + " is announced to " + neighbor + " for the backends' replies"));
    }
}
