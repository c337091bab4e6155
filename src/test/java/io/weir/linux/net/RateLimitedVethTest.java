package io.weir.linux.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.linux.KernelException;
import io.weir.linux.NetworkNamespace;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

@LabTest
class RateLimitedVethTest {

    private final Namespaces namespaces = new Namespaces("pair");

    @AfterEach
    void cleanUp() {
        namespaces.close();
    }

    @Test
    void a_new_veth_pair_is_up_and_rate_limited_and_has_no_addresses() throws Exception {
        namespaces.create("a");
        NetworkNamespace.run(namespaces.path("a"), () -> {
            assertThat(RateLimitedVeth.find("one", "two")).isEmpty();
            RateLimitedVeth pair = RateLimitedVeth.open("one", "two", 1000, 1 << 20);
            assertThat(RateLimitedVeth.find("one", "two")).contains(pair);
            assertThat(pair)
                    .isEqualTo(new RateLimitedVeth(
                            NetworkInterfaces.index("one").orElseThrow(),
                            NetworkInterfaces.index("two").orElseThrow()));
            assertThatThrownBy(() -> RateLimitedVeth.open("one", "three", 1000, 1 << 20))
                    .isInstanceOf(KernelException.class)
                    .hasMessageContaining("creating the interfaces one and three");
            return null;
        });
        assertThat(namespaces.run("a", "ip -br link show up"))
                .contains("one@two")
                .contains("two@one");
        assertThat(namespaces.run("a", "ip address show one; ip address show two"))
                .doesNotContain("inet");
        // The tbf qdisc can only limit bytes. To limit packets, Weir makes tbf count 60,000 extra bytes for each
        // packet, so that the real size hardly matters.
        // The expected rate is 1,000 packets/s * (1,500 + 60,000) bytes * 8 = 492 Mbit/s.
        assertThat(namespaces.run("a", "tc qdisc show dev one")).contains("tbf", "rate 492Mbit", "overhead 60000");

        NetworkNamespace.run(namespaces.path("a"), () -> {
            RateLimitedVeth.remove("two");
            RateLimitedVeth.remove("two");
            return null;
        });
        assertThat(namespaces.run("a", "ip -br link")).doesNotContain("one");
    }

    @Test
    void an_incomplete_or_modified_veth_pair_is_repaired() throws Exception {
        namespaces.create("a");
        namespaces.run("a", "ip link add one type veth peer name two");
        RateLimitedVeth pair =
                NetworkNamespace.run(namespaces.path("a"), () -> RateLimitedVeth.open("one", "two", 1000, 1 << 20));
        assertThat(namespaces.run("a", "ip -br link show up")).contains("one@two", "two@one");
        assertThat(namespaces.run("a", "tc qdisc show dev one")).contains("tbf", "rate 492Mbit");

        namespaces.run("a", "ip link set one down && tc qdisc replace dev one root pfifo");
        assertThat(NetworkNamespace.run(namespaces.path("a"), () -> RateLimitedVeth.open("one", "two", 1000, 1 << 20)))
                .isEqualTo(pair);
        assertThat(namespaces.run("a", "ip -br link show up")).contains("one@two", "two@one");
        assertThat(namespaces.run("a", "tc qdisc show dev one")).contains("tbf", "rate 492Mbit");
    }
}
