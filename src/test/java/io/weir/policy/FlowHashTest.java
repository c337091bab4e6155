package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.HashSeed;
import io.weir.model.HashSeed.HashKey;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FlowHashTest {

    private static final IpAddress CLIENT = IpAddress.parse("192.0.2.9");
    private static final IpAddress VIP = IpAddress.parse("203.0.113.1");

    /** The expected values were computed with CPython, which uses SipHash-1-3 with a zero key if PYTHONHASHSEED=0. */
    @Test
    void the_keyed_hash_is_siphash() {
        long first = 0x0706050403020100L;
        long second = 0x0f0e0d0c0b0a0908L;
        long third = 0x1716151413121110L;
        assertThat(FlowHash.sipHash(HashKey.NONE, first)).isEqualTo(0xead411e67ebe2eeaL);
        assertThat(FlowHash.sipHash(HashKey.NONE, first, second)).isEqualTo(0x8972188433a5c5b7L);
        assertThat(FlowHash.sipHash(HashKey.NONE, first, second, third)).isEqualTo(0x31185a47af932f3aL);
    }

    @Test
    void different_hash_seeds_give_independent_target_choices() {
        List<Integer> guessed = targets("the seed that was guessed");
        List<Integer> real = targets("the seed that is used");
        assertThat(real).as("the same on all nodes").isEqualTo(targets("the seed that is used"));
        long matches = IntStream.range(0, real.size())
                .filter(port -> real.get(port).equals(guessed.get(port)))
                .count();
        assertThat(matches).as("ports with the same of 4 targets, of 1,000").isBetween(180L, 320L);
    }

    /** Hashes 1,000 flows onto four targets, and returns the target index of each flow. */
    private static List<Integer> targets(String seed) {
        FlowHash hash = FlowHash.create(0, Optional.of(new HashSeed(seed).key()));
        return IntStream.range(10_000, 11_000)
                .map(port -> FlowHash.slot(hash.of(CLIENT, port, VIP, 443, Protocol.TCP), 4))
                .boxed()
                .toList();
    }
}
