package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.PeerAddress;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

class AliasesTest {

    private static final PeerAddress VIP = new PeerAddress("192.0.2.1", 7946);
    private static final PeerAddress PEER = new PeerAddress("192.0.2.2", 7946);

    private static final PeerAddress SELF = new PeerAddress("192.0.2.3", 7946);

    private final Set<PeerAddress> members = new HashSet<>(Set.of(PEER));
    private final Aliases aliases = new Aliases(SELF, members::contains);

    @Test
    void a_vip_resolves_to_the_cluster_member_that_last_answered_on_it() {
        assertThat(aliases.resolvesToMember(VIP, 0)).isFalse();
        aliases.learn(VIP, PEER, 0);
        assertThat(aliases.resolve(VIP, 1)).isEqualTo(PEER);
        assertThat(aliases.resolvesToMember(VIP, 1)).isTrue();
        assertThat(aliases.resolve(PEER, 1)).isEqualTo(PEER);
        members.clear();
        assertThat(aliases.resolve(VIP, 1)).isEqualTo(VIP);
        assertThat(aliases.resolvesToMember(VIP, 1)).isFalse();
    }

    @Test
    void a_node_recognizes_itself_when_a_seed_address_is_its_own_vip() {
        aliases.learn(VIP, SELF, 0);
        assertThat(aliases.resolve(VIP, 1)).isEqualTo(SELF);
        assertThat(aliases.resolvesToMember(VIP, 1)).isTrue();
    }

    @Test
    void the_mapping_from_a_vip_to_a_cluster_member_expires() {
        aliases.learn(VIP, PEER, 0);
        assertThat(aliases.resolve(VIP, Aliases.TTL_NANOS - 1)).isEqualTo(PEER);
        assertThat(aliases.resolve(VIP, Aliases.TTL_NANOS)).isEqualTo(VIP);
    }
}
