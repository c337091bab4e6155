// SPDX-License-Identifier: Apache-2.0
package io.weir.packet.model;

import static io.weir.packet.model.TrafficGenerator.CLIENTS;
import static io.weir.packet.model.TrafficGenerator.TARGETS;

import io.weir.model.Cidr;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.HashSeed;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.packet.Listener;
import io.weir.packet.Role;
import io.weir.packet.Setup;
import io.weir.packet.Side;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;

/** Generates random configurations for the packets of {@link TrafficGenerator}. */
record RandomSetups(Random random) {

    /**
     * Returns a random configuration. If {@code singleBucket} is true, the flow table has one bucket, which forces evictions.
     */
    Setup setup(boolean singleBucket) {
        Setup setup = Setup.defaults().withListeners(listeners());
        for (int group = 0; group < 4; group++) {
            setup = withRandomTargets(setup, group);
        }
        for (int i = random.nextInt(5); i > 0; i--) {
            Family family = pick(Family.values());
            setup = setup.with(new Setup.SourceRoute(
                    chance(50) ? Setup.PROXY : Setup.OTHER_PROXY,
                    pick(CLIENTS).address(family),
                    random.nextInt(family.bits() + 1),
                    random.nextInt(4),
                    chance(30)));
        }
        // Routes with the same prefix are merged into one.
        setup = distinctRoutes(setup);
        setup = setup.withBuckets(singleBucket ? 1 : 256)
                .withHighWatermark(chance(20) ? random.nextInt(8) : Integer.MAX_VALUE);
        setup = setup.withLimits(new RateLimits(limit(), limit()));
        if (chance(20)) {
            setup = setup.withGuards(
                    new Settings.Guards(false, Optional.of(new HashSeed("0123456789abcdef" + random.nextInt()))));
        }
        return chance(30) ? setup.withTotals() : setup;
    }

    /**
     * Returns a random rate limit in 15 % of the calls, and otherwise no limit. The limit allows 1 or 2 connections per
     * second, with a burst of 1 to 4.
     */
    private Optional<Rate> limit() {
        return chance(15)
                ? Optional.of(new Rate(1 + random.nextInt(2), 1 + random.nextInt(4), pick(Rate.Count.values())))
                : Optional.empty();
    }

    Setup withRandomTargets(Setup setup, int group) {
        Setup changed = setup;
        for (Family family : Family.values()) {
            Role[] targets = new Role[chance(10) ? 0 : 1 + random.nextInt(7)];
            Arrays.setAll(targets, i -> chance(60) ? TARGETS[random.nextInt(3)] : pick(TARGETS));
            changed = changed.withTargets(group, family, targets);
        }
        Map<Integer, Boolean> withheld = new HashMap<>();
        for (Role target : TARGETS) {
            if (chance(25)) {
                withheld.put(Setup.index(target, Family.V4), chance(50));
                withheld.put(Setup.index(target, Family.V6), chance(50));
            }
        }
        return changed.withWithheld(withheld);
    }

    private static Setup distinctRoutes(Setup setup) {
        Setup result = new Setup(
                setup.listeners(),
                List.of(),
                setup.slots(),
                setup.seed(),
                setup.events(),
                setup.totals(),
                setup.buckets(),
                setup.highWatermark(),
                setup.maxFlows(),
                setup.limits(),
                setup.withheld(),
                setup.guards(),
                List.of());
        List<String> seenKeys = new ArrayList<>();
        for (Setup.SourceRoute route : setup.routes()) {
            String key = route.proxy() + " " + new Cidr(route.network(), route.prefixLength());
            if (!seenKeys.contains(key)) {
                seenKeys.add(key);
                result = result.with(route);
            }
        }
        return result;
    }

    private List<Listener> listeners() {
        List<Listener> listeners = new ArrayList<>();
        for (Family family : Family.values()) {
            listeners.add(listener(Optional.of(Role.VIP), family, Setup.PROXY));
            listeners.add(listener(Optional.of(Role.OTHER_VIP), family, Setup.OTHER_PROXY));
        }
        listeners.add(listener(Optional.empty(), Family.V4, Setup.PROXY));
        return listeners;
    }

    private Listener listener(Optional<Role> vip, Family family, int proxy) {
        Set<Protocol> protocols = chance(80) ? Setup.tcpAndUdp() : Set.of(pick(Protocol.values()));
        return new Listener(
                vip.map(role -> role.address(family)),
                Side.CLIENTS,
                vip.map(Role::port).orElse(Role.NON_VIP.port()),
                protocols,
                proxy,
                random.nextInt(3),
                chance(20),
                vip.isPresent());
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    @SafeVarargs
    private <T> T pick(T... values) {
        return values[random.nextInt(values.length)];
    }
}
