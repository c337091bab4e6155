// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.flow.FlowCopies;
import io.weir.flow.FlowRecord;
import io.weir.model.Cidr;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Flow;
import io.weir.model.HashSeed;
import io.weir.model.IpAddress.Family;
import io.weir.model.Settings;
import io.weir.model.TranslatedSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;

/** A random combination of a forwarding mode, load balancing options and limits. */
final class RandomProxy {

    enum Mode {
        NAT,
        FULL_NAT,
        CROSS_FAMILY,
        DSR
    }

    /** With this many NAT source ports, a test never reuses one. */
    private static final int MANY_PORTS = 4000;

    private static final Role[] TARGETS = {
        Role.TARGET, Role.OTHER_TARGET, Role.THIRD_TARGET, Role.LOW_MTU_TARGET, Role.UNLINKED_TARGET
    };

    /**
     * Whether the NAT source ports vary from run to run. TCP flows then never meet on a port, but a UDP flow or a peer's
     * flow could by chance.
     */
    final boolean hasRandomPorts;

    private final Random random;
    private final boolean isPerDatagram;
    private final int buckets;

    // A reload can change the following fields.
    Mode mode;
    Modes modes;
    Pooling pooling;
    private DsrVariant dsr;
    private Setup withoutTargets;

    RandomProxy(Mode mode, Random random) {
        this.random = random;
        this.hasRandomPorts = chance(mode == Mode.FULL_NAT || mode == Mode.CROSS_FAMILY ? 60 : 0);
        this.isPerDatagram = chance(20);
        // One bucket forces evictions. With :per-datagram, XDP and TC would evict different records.
        this.buckets = chance(30) && !isPerDatagram ? 1 : 64;
        reconfigure(mode);
    }

    /** Switches to this mode, and chooses new options. */
    void reconfigure(Mode newMode) {
        mode = newMode;
        dsr = DsrVariant.ALL.get(random.nextInt(DsrVariant.ALL.size()));
        modes = (mode == Mode.DSR ? dsr.modes() : natModes()).withPorts(hasRandomPorts ? MANY_PORTS : 1);
        pooling = pooling();
        withoutTargets = setup();
    }

    private boolean crossesFamilies() {
        return mode == Mode.CROSS_FAMILY || mode == Mode.DSR && dsr.isCrossFamily();
    }

    /** Returns a flow that a peer could report for this client. Empty if the flow's effect can vary. */
    Optional<FlowRecord> peerFlow(RandomClient client) {
        Role target = TARGETS[random.nextInt(3)];
        Tables.Key key = client.key();
        Family family = crossesFamilies() ? CrossFamilyConnection.otherFamily(key.family()) : key.family();
        FlowRecord flow = PeerFlows.flow(
                key.family(),
                client.host,
                key.sourcePort(),
                client.vip,
                target.address(family),
                target.port(),
                key.protocol());
        TranslatedSource source =
                new TranslatedSource(new Flow.Peer(Role.SERVER_ROUTER.address(family), Modes.FIRST_PORT), false);
        if (key.protocol() == Transport.UDP && isPerDatagram) {
            return Optional.empty(); // the fast path ignores ordinary flows of such a listener; see bpf/fast_datagram.h
        }
        return switch (mode) {
            case NAT -> Optional.of(flow);
            case DSR -> Optional.of(dsr.applyTo(flow, target));
            case FULL_NAT, CROSS_FAMILY ->
                Optional.of(FlowCopies.withSource(flow, Optional.of(source))).filter(_ -> !hasRandomPorts);
        };
    }

    boolean has(Flag flag) {
        return (pooling.flags() & flag.bit()) != 0;
    }

    private Modes natModes() {
        List<Flag> flags = new ArrayList<>();
        switch (mode) {
            case FULL_NAT -> flags.add(Flag.FULL_NAT);
            case CROSS_FAMILY -> flags.addAll(List.of(Flag.FULL_NAT, Flag.CROSS_FAMILY));
            default -> flags.addAll(chance(30) ? List.of(Flag.HAIRPIN) : List.of());
        }
        if (chance(40)) {
            flags.add(chance(80) ? Flag.PROXY_V2 : Flag.PROXY_V1);
        }
        Modes nat = Modes.of(flags.toArray(Flag[]::new));
        return mode != Mode.NAT && chance(30) ? nat.withSources(Role.SERVER_ROUTER) : nat;
    }

    private Pooling pooling() {
        Set<Flag> algorithm = pick(
                Set.of(),
                Set.of(Flag.ROUND_ROBIN),
                Set.of(Flag.LEAST),
                isPerDatagram ? Set.of() : Set.of(Flag.PERSISTENT));
        Pooling options = Pooling.of(Flag.bits(algorithm)
                | (chance(30) ? Flag.REJECT.bit() : 0)
                | (isPerDatagram ? Flag.PER_DATAGRAM.bit() : 0));
        if (chance(35) && !isPerDatagram) {
            options = chance(50) ? options.withPersistence(32, 128) : options.withPersistence(24, 64);
        }
        if (mode != Mode.DSR && chance(25)) {
            options = options.withRetries(2);
        }
        if (chance(20)) {
            options = options.withLimits(Map.of(Role.TARGET, 1, Role.OTHER_TARGET, 2));
        }
        return chance(10)
                ? options.withAccess(Map.of(new Cidr(Role.OTHER_CLIENT.address(Family.V4), 32), false))
                : options;
    }

    private Setup setup() {
        Setup setup =
                Setup.defaults().withBuckets(buckets).withEvents().withLimits(new RateLimits(rateLimit(), rateLimit()));
        for (Family family : Family.values()) {
            setup = setup.with(Setup.vipListener(Role.OTHER_VIP, family, Setup.OTHER_PROXY, Setup.GROUP));
        }
        setup = chance(15) ? setup.withMaxFlows(1 + random.nextInt(8)) : setup;
        setup = chance(10) ? setup.withHighWatermark(3 + random.nextInt(8)) : setup;
        if (chance(20)) {
            setup = setup.withGuards(new Settings.Guards(chance(50), Optional.of(new HashSeed("0123456789abcdef"))));
        }
        return chance(30) ? setup.withTotals() : setup;
    }

    private Optional<Rate> rateLimit() {
        return chance(15)
                ? Optional.of(new Rate(1 + random.nextInt(2), 1 + random.nextInt(4), pick(Rate.Count.values())))
                : Optional.empty();
    }

    /** Returns the configuration with a new random choice of targets. */
    Setup withRandomTargets() {
        Role[] targets = new Role[1 + random.nextInt(4)];
        Arrays.setAll(targets, _ -> TARGETS[random.nextInt(chance(85) ? 3 : TARGETS.length)]);
        Setup setup = Pooling.withRotation(withoutTargets, targets);
        if (!crossesFamilies()) {
            return setup;
        }
        Slice v4 = new Slice(Setup.GROUP, Family.V4);
        Slice v6 = new Slice(Setup.GROUP, Family.V6);
        return setup.withSlots(v4, setup.slots().get(v6))
                .withSlots(v6, setup.slots().get(v4));
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    @SafeVarargs
    private <T> T pick(T... values) {
        return values[random.nextInt(values.length)];
    }

    @Override
    public String toString() {
        return "%s, %s, %s, %s, at most %d flows"
                .formatted(mode, modes, pooling, withoutTargets.limits(), withoutTargets.maxFlows());
    }
}
