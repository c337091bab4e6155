package io.weir.packet.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.linux.KernelException;
import io.weir.model.IpAddress;
import io.weir.packet.Counters;
import io.weir.packet.DataPath;
import io.weir.packet.Dissector;
import io.weir.packet.Hook;
import io.weir.packet.PacketNamespace;
import io.weir.packet.PeerFlows;
import io.weir.packet.Setup;
import io.weir.packet.Tables;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs the same random packet sequences through the BPF programs and a reference model, and compares the results. After
 * a mismatch, the test replays the sequence step by step to find the first packet that differs.
 */
@KernelTest
class ModelTest {

    private static final int SEQUENCES = 60;
    private static final int STEPS = 150;
    /** The test clock overflows after about 2,147 simulated seconds, so each packet sequence stops before that. */
    private static final double MAX_SECONDS = 2000;

    private static final int LARGE_CAPACITY = 1000;
    private static final int SMALL_CAPACITY = 12;

    /** The maximum frame length: one page minus the headroom and tailroom that BPF_PROG_TEST_RUN reserves for XDP. */
    private static final int MAX_FRAME_BYTES = 4096 - 256 - 320;

    private final long seed = Seed.pick();
    private Supplier<String> lastInput = () -> "";
    private long packets;
    private long sequences;
    private long promoted;
    private long evicted;

    @Test
    void the_bpf_programs_match_the_model() {
        runWhile(() -> sequences < SEQUENCES);
    }

    @Test
    @Tag("slow")
    void the_bpf_programs_match_the_model_for_five_minutes() {
        long deadline = System.nanoTime() + Duration.ofMinutes(5).toNanos();
        runWhile(() -> System.nanoTime() < deadline);
    }

    private void runWhile(BooleanSupplier condition) {
        try (PacketNamespace namespace = new PacketNamespace()) {
            namespace.inside(() -> {
                try (DataPath path = new DataPath(namespace, LARGE_CAPACITY)) {
                    while (condition.getAsBoolean()) {
                        Random random = Seed.random(seed + sequences);
                        boolean lowCapacity = random.nextInt(4) == 0;
                        path.setPoisoned(lowCapacity);
                        runSequence(path, lowCapacity ? SMALL_CAPACITY : LARGE_CAPACITY, random);
                        sequences++;
                    }
                }
                return null;
            });
        } finally {
            System.out.println("model: " + packets + " packets in " + sequences + " sequences, promoted " + promoted
                    + ", evicted " + evicted + ", seed " + seed);
        }
        assertThat(promoted).isPositive();
        assertThat(evicted).isPositive();
    }

    private void runSequence(DataPath path, int capacity, Random random) {
        boolean singleBucket = random.nextInt(4) == 0;
        TrafficGenerator generator = new TrafficGenerator(random, singleBucket);
        RandomSetups setups = new RandomSetups(random);
        Setup setup = setups.setup(singleBucket);
        path.setConnectionLimit(capacity);
        path.tables().clear();
        path.install(setup);
        Model model = new Model(setup, capacity);
        boolean xdp = random.nextBoolean();
        int peerUpdatePercent = random.nextInt(3) * 10; // the percentage of steps in which a peer reports a flow
        List.of(PeerFlows.PEER, PeerFlows.OTHER_PEER)
                .forEach(peer -> path.replicas().put(peer, List.of()));
        Counters before = path.counters();
        double secondsLeft = MAX_SECONDS;
        for (int step = 0; step < (singleBucket ? 4 * STEPS : STEPS); step++) {
            String context = Seed.replayHint(seed + sequences) + ", step " + step;
            int kind = random.nextInt(100);
            double seconds = generator.pauseSeconds();
            if (kind < 6 && seconds < secondsLeft) {
                secondsLeft -= seconds;
                path.tables().age(seconds);
                model.state.now += (long) (seconds * Setup.HZ);
            } else if (kind < 9) {
                setup = setups.withRandomTargets(setup, random.nextInt(4));
                path.install(setup);
                model.install(setup);
            } else if (kind < 9 + peerUpdatePercent) {
                TrafficGenerator.PeerUpdate update = generator.nextPeerUpdate();
                lastInput = () -> "\n" + update;
                if (model.applyPeerUpdate(update)) {
                    applyPeerUpdate(path.replicas(), update);
                }
            } else {
                try {
                    checkNextPacket(path, model, generator, xdp, random, context);
                } catch (AssertionError mismatch) {
                    // The counters name the reason for a drop, and the tables may show an earlier difference.
                    Optional.ofNullable(catchThrowable(() -> compare(path, model, before, context)))
                            .ifPresent(mismatch::addSuppressed);
                    throw mismatch;
                }
            }
            if (Seed.isGiven() || step % 50 == 49) {
                compare(path, model, before, context + lastInput.get());
            }
        }
        evicted += model.state.counters().reasons().getOrDefault(Reason.HALF_OPEN_EVICTED, 0L);
        promoted += model.state.counters().reasons().getOrDefault(Reason.PROMOTED, 0L);
    }

    private static void applyPeerUpdate(KernelReplicaTable replicas, TrafficGenerator.PeerUpdate update) {
        Tables.Key key = PeerFlows.key(update.flow());
        switch (update.type()) {
            case PUT -> replicas.put(update.owner(), List.of(update.flow()));
            case REMOVE -> replicas.remove(update.owner(), List.of(update.flow()));
            case HAND_OVER -> replicas.handOver(update.owner(), update.otherPeer(), List.of(update.flow()));
            case CLAIM ->
                replicas.claim(update.owner(), flow -> PeerFlows.key(flow).equals(key));
        }
    }

    private void checkNextPacket(
            DataPath path, Model model, TrafficGenerator generator, boolean xdp, Random random, String context) {
        TrafficGenerator.Arrival arrival = generator.next(model);
        boolean egress = !xdp && arrival.fromTargets() && random.nextInt(3) == 0;
        Hook hook = xdp ? Hook.XDP : egress ? Hook.EGRESS : Hook.INGRESS;
        if (!isRunnable(arrival.frame()) || isScoped(arrival.frame())) {
            return;
        }
        packets++;
        lastInput = () -> "\n" + Dissector.describe(arrival.frame());
        Model.Outcome expected = model.run(hook, arrival.side(), arrival.frame());
        Supplier<String> description = () -> context + " at " + hook + " from " + arrival.side() + ":" + lastInput.get()
                + "\n" + HexFormat.of().formatHex(arrival.frame());
        DataPath.Result result;
        try {
            result = path.process(hook, arrival.side(), arrival.frame(), 0);
        } catch (KernelException failure) {
            throw new AssertionError(
                    description.get() + "\nmust become\n" + Dissector.describe(expected.frame()), failure);
        }
        assertThat(result.verdict()).as(description).isEqualTo(expected.verdict());
        if (expected.verdict() == Hook.Verdict.DROPPED) {
            return;
        }
        if (!Arrays.equals(result.frame(), expected.frame())) {
            assertThat(Dissector.describe(result.frame()))
                    .as(description)
                    .isEqualTo(Dissector.describe(expected.frame()));
            assertThat(HexFormat.of().formatHex(result.frame()))
                    .as(description)
                    .isEqualTo(HexFormat.of().formatHex(expected.frame()));
        }
        if (new ParsedPacket(expected.frame()).refusal == Reason.NONE) {
            generator.recordSent(expected.frame());
        }
    }

    /**
     * Whether the frame has a link-local, multicast or loopback IPv6 address. The test skips such frames: whether Weir
     * forwards them depends on its next-hop cache, which the model does not simulate.
     */
    private static boolean isScoped(byte[] frame) {
        ParsedPacket packet = new ParsedPacket(frame);
        return isScoped(packet.source) || isScoped(packet.destination);
    }

    private static boolean isScoped(IpAddress address) {
        return address.family() == IpAddress.Family.V6
                && (address.isMulticast() || address.isLinkLocal() || address.isLoopback());
    }

    /**
     * Whether BPF_PROG_TEST_RUN accepts the frame. The frame, its headroom and its tailroom must fit into one page. For
     * a TC program, the frame must also contain a complete IP header.
     */
    private static boolean isRunnable(byte[] frame) {
        return frame.length <= MAX_FRAME_BYTES && frame.length >= 14 + 40;
    }

    private static void compare(DataPath path, Model model, Counters before, String context) {
        Counters changed = path.counters().since(before);
        Counters expected = model.state.counters();
        assertThat(changed.reasons()).as(context).isEqualTo(expected.reasons());
        assertThat(changed.targets()).as(context).isEqualTo(expected.targets());
        assertThat(changed.connections()).as(context).isEqualTo(expected.connections());
        assertThat(changed.flows()).as(context).isEqualTo(expected.flows());
        Tables tables = path.tables().read();
        Tables expectedTables = model.state.tables();
        tables.flows().values().removeIf(flow -> flow.state() == Tables.State.REPLACED);
        assertThat(tables.flows()).as(context).isEqualTo(expectedTables.flows());
        assertThat(tables.halfOpen()).as(context).isEqualTo(expectedTables.halfOpen());
        assertThat(tables.totals()).as(context).isEqualTo(expectedTables.totals());
        assertThat(tables.fragments()).as(context).isEqualTo(expectedTables.fragments());
        assertThat(tables.replicas()).as(context).isEqualTo(expectedTables.replicas());
        assertThat(path.replicas().size())
                .as(context)
                .isEqualTo(expectedTables.replicas().size());
    }
}
