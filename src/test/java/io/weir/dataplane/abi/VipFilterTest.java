package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class VipFilterTest {

    private static final IpAddress V4 = IpAddress.parse("203.0.113.1");
    private static final IpAddress V6 = IpAddress.parse("2001:db8:a::1");

    @Test
    void the_vip_filter_passes_listener_addresses_and_excludes_other_addresses() {
        VipFilter filter = VipFilter.of(List.of(Optional.of(V4), Optional.of(V6)));
        assertThat(filter.excludes(V4)).isFalse();
        assertThat(filter.excludes(V6)).isFalse();
        assertThat(filter.excludes(IpAddress.parse("203.0.113.2"))).isTrue();
        assertThat(filter.excludes(IpAddress.parse("2001:db8:a::2"))).isTrue();
    }

    @Test
    void the_vip_filter_excludes_no_address_once_a_wildcard_listener_is_added() {
        VipFilter filter = VipFilter.of(List.of(Optional.of(V4)));
        assertThat(filter.isEmpty()).isFalse();
        filter.add(Optional.empty());
        assertThat(filter.isEmpty()).isTrue();
    }
}
