package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class VipFilterTest {

    private static final IpAddress V4 = IpAddress.parse("203.0.113.1");
    private static final IpAddress V6 = IpAddress.parse("2001:db8:a::1");

    @Test
    void the_vip_filter_passes_listener_addresses_and_excludes_other_addresses() {
        VipFilter filter = VipFilter.of(List.of(Optional.of(V4), Optional.of(V6)));
        assertThat(excludes(filter, V4)).isFalse();
        assertThat(excludes(filter, V6)).isFalse();
        assertThat(excludes(filter, IpAddress.parse("203.0.113.2"))).isTrue();
        assertThat(excludes(filter, IpAddress.parse("2001:db8:a::2"))).isTrue();
    }

    @Test
    void the_vip_filter_passes_all_addresses_once_a_wildcard_listener_is_added() {
        VipFilter filter = VipFilter.of(List.of(Optional.of(V4)));
        assertThat(filter.matchesAll()).isFalse();
        filter.add(Optional.empty());
        assertThat(filter.matchesAll()).isTrue();
    }

    /** Whether the filter excludes an address. Mirrors cannot_be_vip() in the BPF code. */
    private static boolean excludes(VipFilter filter, IpAddress address) {
        byte[] bytes = address.bytes();
        int bit = IntStream.range(0, bytes.length).map(i -> bytes[i]).reduce(0, (a, b) -> a ^ b) & 127;
        return (filter.word(bit / 32) >>> bit % 32 & 1) == 1;
    }
}
