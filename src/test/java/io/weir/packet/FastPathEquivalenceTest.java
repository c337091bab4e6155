// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.MappedArray;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Sends the same random traffic through XDP and through TC, which has no fast path. Both must produce the same packets,
 * events, counters and tables. {@code model.ModelTest} also checks that the result is correct, but only for NAT.
 */
@KernelTest
class FastPathEquivalenceTest extends PacketNamespaceTest {

    private static final int CASES = 160;
    private static final int STEPS = 400;
    private static final int FLOOD_SYNS = 40;
    private static final int PORT_SETS = 64;
    private static final int PACKETS_SHOWN = 12;

    /** The extra 2 ms keep the sum of the pauses away from any timeout. */
    private static final double[] PAUSES_SECONDS = {0.502, 0.502, 1.002, 2.502, 11.002, 31.002, 62.002};

    private long sent;
    private long sentByFastPath;

    /** The two times are those of the data path's clock, at the start and at the end of the run. */
    private record Run(String configuration, List<String> entries, long firstSecond, long lastSecond) {}

    @ParameterizedTest
    @EnumSource
    void the_fast_path_gives_the_same_results_as_the_slow_path(RandomProxy.Mode mode) {
        Seed.runCases(CASES, random -> compare(mode, random.nextLong()));
        assertThat(sentByFastPath).as("packets that took the fast path").isGreaterThan(sent / 8);
    }

    private void compare(RandomProxy.Mode mode, long seed) {
        Run slow;
        Run fast;
        do {
            slow = run(Hook.INGRESS, mode, seed);
            fast = run(Hook.XDP, mode, seed);
            // Tests cannot set the clock of the load counts. Repeat a case if that clock has ticked, which is rare.
        } while (slow.firstSecond() != fast.lastSecond());
        for (int i = 0; i < slow.entries().size(); i++) {
            List<String> earlier = slow.entries().subList(0, i);
            String configuration = slow.configuration();
            assertThat(fast.entries().get(i))
                    .as(() -> configuration + "\n\n" + String.join("\n\n", lastPackets(earlier)) + "\n\nXDP differs")
                    .isEqualTo(slow.entries().get(i));
        }
    }

    private static List<String> lastPackets(List<String> entries) {
        List<String> packets =
                entries.stream().filter(entry -> !entry.startsWith("Counters")).toList();
        return packets.subList(Math.max(0, packets.size() - PACKETS_SHOWN), packets.size());
    }

    private Run run(Hook hook, RandomProxy.Mode mode, long seed) {
        Random random = new Random(seed);
        RandomProxy proxy = new RandomProxy(mode, random);
        String firstConfiguration = proxy.toString();
        List<RandomClient> clients = Stream.generate(() -> new RandomClient(random, proxy))
                .limit(1 + random.nextInt(5))
                .toList();
        return namespace.inside(() -> {
            try (DataPath path = new DataPath(namespace, Row.DEFAULT_CAPACITY);
                    Transcript transcript = new Transcript(path)) {
                long firstSecond = path.tables().jiffies() / Setup.HZ;
                path.setPoisoned(true);
                path.disableChecksumOffload(true);
                install(path, proxy);
                Modes.enlargePortIndex(path.objects(), PORT_SETS);
                for (int step = 1; step <= STEPS; step++) {
                    RandomClient client = clients.get(random.nextInt(clients.size()));
                    if (random.nextInt(100) < 6) {
                        transcript.entries.add(disturb(path, proxy, client, random));
                    } else if (random.nextInt(400) == 0) {
                        for (int i = 0; i < FLOOD_SYNS; i++) {
                            send(path, hook, client.floodSyn(), transcript);
                        }
                    } else {
                        client.next()
                                .flatMap(arrival -> send(path, hook, arrival, transcript))
                                .ifPresent(client::onOutput);
                    }
                    if (proxy.has(Flag.STORED)) {
                        // A client follows its newest connection. Two in the same jiffy would have no defined order.
                        path.tables().age(2.0 / Setup.HZ);
                    }
                    if (Seed.isGiven() || step % 20 == 0) {
                        transcript.addState();
                    }
                }
                return new Run(
                        firstConfiguration,
                        transcript.entries,
                        firstSecond,
                        path.tables().jiffies() / Setup.HZ);
            }
        });
    }

    /** Applies a random event other than a packet, and returns its description. */
    private static String disturb(DataPath path, RandomProxy proxy, RandomClient client, Random random) {
        return switch (random.nextInt(6)) {
            case 0 -> {
                if (random.nextInt(3) == 0) {
                    proxy.reconfigure(RandomProxy.Mode.values()[random.nextInt(RandomProxy.Mode.values().length)]);
                }
                install(path, proxy);
                yield "a reload with new targets: " + proxy;
            }
            // A new flow with a random port may or may not displace a deleted flow from the port index.
            case 1 ->
                proxy.hasRandomPorts
                        ? "nothing"
                        : "deleted " + client.key() + ": " + path.tables().end(client.key());
            case 2 ->
                proxy.peerFlow(client)
                        .map(flow -> "a peer reports " + flow + ", stored: "
                                + path.replicas()
                                        .put(PeerFlows.PEER, List.of(flow))
                                        .stored())
                        .orElse("nothing");
            default -> {
                double seconds = PAUSES_SECONDS[random.nextInt(PAUSES_SECONDS.length)];
                path.tables().age(seconds);
                yield "a pause of " + seconds + " s";
            }
        };
    }

    private static void install(DataPath path, RandomProxy proxy) {
        path.setPooling(proxy.pooling);
        path.install(proxy.withRandomTargets(), proxy.modes);
        try (MappedArray settings = path.objects().map(MapShape.SETTINGS).map()) {
            settings.writeInt(0, NodeAbi.Settings.PORT_SETS.offset(), PORT_SETS);
            settings.writeInt(0, NodeAbi.Settings.REPLICATES.offset(), 1); // reports FINs and RSTs as events
        }
    }

    /** Returns the resulting frame, unless it was dropped. */
    private Optional<byte[]> send(DataPath path, Hook hook, RandomClient.Arrival arrival, Transcript transcript) {
        DataPath.Result result = path.process(hook, arrival.side(), arrival.frame(), 0);
        if (hook == Hook.XDP && result.verdict() == Hook.Verdict.SENT) {
            sent++;
            sentByFastPath += FastPathRows.hasUsedSlowPath(path) ? 0 : 1;
        }
        transcript.addPacket(arrival, result);
        return result.verdict() == Hook.Verdict.DROPPED ? Optional.empty() : Optional.of(result.frame());
    }
}
