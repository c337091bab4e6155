package io.weir.packet.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.flows.ShadowTable;
import io.weir.linux.KernelException;
import io.weir.model.IpAddress;
import io.weir.packet.Counters;
import io.weir.packet.DataPath;
import io.weir.packet.Dissector;
import io.weir.packet.Hook;
import io.weir.packet.PeerFlows;
import io.weir.packet.Setup;
import io.weir.packet.Surroundings;
import io.weir.packet.Tables;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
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

    private static final int HISTORIES = 60;
    private static final int STEPS = 150;
    /**
     * The maximum simulated duration of one packet sequence, in seconds. Time differences must stay below 2^31 jiffies.
     * The tests use 1,000,000 jiffies per second, so that limit is about 2,147 seconds.
     */
    private static final double LONGEST_AGE = 2000;

    private static final int ROOMY = 1000;
    private static final int CRAMPED = 12;

    /** The maximum frame length: one page minus the headroom and tailroom that BPF_PROG_TEST_RUN reserves for XDP. */
    private static final int LONGEST = 4096 - 256 - 320;

    private final long seed = Seed.pick();
    private Supplier<String> last = () -> "";
    private long packets;
    private long histories;
    private long promoted;
    private long evicted;

    @Test
    void the_bpf_programs_match_the_model() {
        tellWhile(() -> histories < HISTORIES);
    }

    @Test
    @Tag("slow")
    void the_bpf_programs_match_the_model_for_five_minutes() {
        long until = System.nanoTime() + Duration.ofMinutes(5).toNanos();
        tellWhile(() -> System.nanoTime() < until);
    }

    private void tellWhile(BooleanSupplier continues) {
        try (Surroundings surroundings = new Surroundings()) {
            surroundings.inside(() -> {
                try (DataPath path = new DataPath(surroundings, ROOMY)) {
                    while (continues.getAsBoolean()) {
                        Random random = Seed.random(seed + histories);
                        boolean few = random.nextInt(4) == 0;
                        path.poison(few);
                        tell(path, few ? CRAMPED : ROOMY, random);
                        histories++;
                    }
                }
                return null;
            });
        } finally {
            System.out.println("model: " + packets + " packets in " + histories + " sequences, promoted "
                    + promoted + ", evicted " + evicted + ", seed " + seed);
        }
        assertThat(promoted).isPositive();
        assertThat(evicted).isPositive();
    }

    private void tell(DataPath path, int room, Random random) {
        boolean small = random.nextInt(4) == 0;
        Histories history = new Histories(random, small);
        RandomSetups setups = new RandomSetups(random);
        Setup setup = setups.setup(small);
        path.resize(room);
        path.tables().clear();
        path.install(setup);
        Model model = new Model(setup, room);
        boolean xdp = random.nextBoolean();
        int tellers = random.nextInt(3) * 10; // the percentage of steps in which a peer reports a flow
        List.of(PeerFlows.PEER, PeerFlows.OTHER_PEER)
                .forEach(peer -> path.shadows().put(peer, List.of()));
        Counters before = path.counters();
        double left = LONGEST_AGE;
        for (int step = 0; step < (small ? 4 * STEPS : STEPS); step++) {
            String place = Seed.replay(seed + histories) + ", step " + step;
            int kind = random.nextInt(100);
            double seconds = history.pause();
            if (kind < 6 && seconds < left) {
                left -= seconds;
                path.tables().age(seconds);
                model.memory.now += (long) (seconds * Setup.HZ);
            } else if (kind < 9) {
                setup = setups.weights(setup, random.nextInt(4));
                path.install(setup);
                model.install(setup);
            } else if (kind < 9 + tellers) {
                Histories.Word word = history.word();
                last = () -> "\n" + word;
                if (model.told(word)) {
                    tell(path.shadows(), word);
                }
            } else {
                hand(path, model, history, xdp, random, place);
            }
            if (Seed.isGiven() || step % 50 == 49) {
                compare(path, model, before, place + last.get());
            }
        }
        evicted += model.memory.counters().reasons().getOrDefault(Reason.HALF_OPEN_EVICTED, 0L);
        promoted += model.memory.counters().reasons().getOrDefault(Reason.PROMOTED, 0L);
    }

    private static void tell(ShadowTable shadows, Histories.Word word) {
        Tables.Key wanted = PeerFlows.key(word.flow());
        switch (word.what()) {
            case CARRIES -> shadows.put(word.owner(), List.of(word.flow()));
            case ENDED -> shadows.remove(word.owner(), List.of(word.flow()));
            case SHARED -> shadows.handOver(word.owner(), word.other(), List.of(word.flow()));
            case LEFT -> shadows.claim(word.owner(), flow -> PeerFlows.key(flow).equals(wanted));
        }
    }

    private void hand(DataPath path, Model model, Histories history, boolean xdp, Random random, String place) {
        Histories.Arrival arrival = history.next(model);
        boolean egress = !xdp && arrival.fromTargets() && random.nextInt(3) == 0;
        Hook hook = xdp ? Hook.XDP : egress ? Hook.EGRESS : Hook.INGRESS;
        if (!runs(arrival.frame()) || isScoped(arrival.frame())) {
            return;
        }
        packets++;
        last = () -> "\n" + Dissector.text(arrival.frame());
        Model.Outcome expected = model.run(hook, arrival.side(), arrival.frame());
        Supplier<String> text = () -> place + " at " + hook + " from " + arrival.side() + ":" + last.get() + "\n"
                + HexFormat.of().formatHex(arrival.frame());
        DataPath.Passage result;
        try {
            result = path.pass(hook, arrival.side(), arrival.frame(), 0);
        } catch (KernelException failed) {
            throw new AssertionError(text.get() + "\nmust become\n" + Dissector.text(expected.frame()), failed);
        }
        assertThat(result.verdict()).as(text).isEqualTo(expected.verdict());
        if (expected.verdict() == Hook.Verdict.DROPPED) {
            return;
        }
        if (!Arrays.equals(result.frame(), expected.frame())) {
            assertThat(Dissector.text(result.frame())).as(text).isEqualTo(Dissector.text(expected.frame()));
            assertThat(HexFormat.of().formatHex(result.frame()))
                    .as(text)
                    .isEqualTo(HexFormat.of().formatHex(expected.frame()));
        }
        if (new Reading(expected.frame()).refused == Reason.NONE) {
            history.left(expected.frame());
        }
    }

    /**
     * Whether the frame has a link-local, multicast or loopback IPv6 address. The test skips such frames because their
     * result is unpredictable: the data path forwards them only if a next hop happens to be cached.
     */
    private static boolean isScoped(byte[] frame) {
        Reading packet = new Reading(frame);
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
    private static boolean runs(byte[] frame) {
        return frame.length <= LONGEST && frame.length >= 14 + 40;
    }

    private static void compare(DataPath path, Model model, Counters before, String place) {
        Counters changed = path.counters().since(before);
        Counters expected = model.memory.counters();
        assertThat(changed.reasons()).as(place).isEqualTo(expected.reasons());
        assertThat(changed.targets()).as(place).isEqualTo(expected.targets());
        assertThat(changed.connections()).as(place).isEqualTo(expected.connections());
        assertThat(changed.flows()).as(place).isEqualTo(expected.flows());
        Tables tables = path.tables().read();
        Tables wanted = model.memory.tables();
        tables.flows().values().removeIf(flow -> flow.state() == Tables.State.REPLACED);
        assertThat(tables.flows()).as(place).isEqualTo(wanted.flows());
        assertThat(tables.halfOpen()).as(place).isEqualTo(wanted.halfOpen());
        assertThat(tables.totals()).as(place).isEqualTo(wanted.totals());
        assertThat(tables.pieces()).as(place).isEqualTo(wanted.pieces());
        assertThat(tables.shadows()).as(place).isEqualTo(wanted.shadows());
        assertThat(path.shadows().size()).as(place).isEqualTo(wanted.shadows().size());
    }
}
