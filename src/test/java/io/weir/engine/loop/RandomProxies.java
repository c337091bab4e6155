// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import io.weir.model.Target;
import io.weir.model.WhenNoTarget;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/** Generates random proxies. Their ports, VIPs and targets come from small sets, so that proxies often overlap. */
final class RandomProxies {

    static final List<String> INTERFACES = List.of("eth0", "eth1", "eth2");

    private RandomProxies() {}

    static Proxy proxy(String name, Random random) {
        Optional<IpAddress> vip = random.nextInt(3) == 0
                ? Optional.of(IpAddress.parse("10.9.0." + random.nextInt(1, 3)))
                : Optional.empty();
        Listen listen = new Listen(
                List.of(INTERFACES.get(random.nextInt(3))),
                80 + random.nextInt(3),
                vip,
                random.nextBoolean() ? Set.of(Protocol.TCP) : Set.of(Protocol.TCP, Protocol.UDP));
        WhenNoTarget whenNoTarget = random.nextBoolean() ? WhenNoTarget.DROP : WhenNoTarget.REJECT;
        return new Proxy(name, listen, group(random), List.of(), List.of(), random.nextBoolean(), Optional.empty())
                .with(whenNoTarget)
                .withSniRoutes(random.nextInt(3) == 0 ? List.of(sniRoute(random)) : List.of());
    }

    static Group group(Random random) {
        int size = random.nextInt(1, 4);
        Set<Endpoint> endpoints = new HashSet<>();
        endpoints.add(Endpoint.of("10.0.0." + random.nextInt(1, 8), 8080));
        while (endpoints.size() < size) {
            endpoints.add(
                    random.nextInt(4) == 0
                            ? Endpoint.of("2001:db8::" + random.nextInt(1, 4), 8080)
                            : Endpoint.of("10.0.0." + random.nextInt(1, 8), 8080));
        }
        int[] weights = size == 1
                ? new int[] {100}
                : size == 2 ? new int[] {50, 50} : new int[] {10 * random.nextInt(1, 5), 10, 0};
        if (size == 3) {
            weights[2] = 100 - weights[0] - weights[1];
        }
        List<Target> targets = new ArrayList<>();
        for (Endpoint endpoint : new TreeSet<>(endpoints)) {
            targets.add(Target.of(endpoint, weights[targets.size()]));
        }
        return new Group(targets);
    }

    static SniRoute sniRoute(Random random) {
        return new SniRoute("ab*".charAt(random.nextInt(3)) + ".example.com", group(random), random.nextBoolean());
    }
}
