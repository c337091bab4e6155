// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class RetainedAddressesTest {

    private static final IpAddress VIP = IpAddress.parse("192.0.2.80");
    private static final IpAddress OLD_SOURCE = IpAddress.parse("192.0.2.81");
    private static final IpAddress NEW_SOURCE = IpAddress.parse("192.0.2.82");
    private static final long INTERVAL = RetainedAddresses.SCAN_INTERVAL.toNanos();

    private Set<IpAddress> used = Set.of(OLD_SOURCE);
    private int scans;
    private final RetainedAddresses retained = new RetainedAddresses(List.of(VIP, OLD_SOURCE), _ -> {
        scans++;
        return used;
    });

    @Test
    void a_replaced_source_address_stays_until_its_connections_have_ended() {
        assertThat(addressesAt(0, VIP, NEW_SOURCE)).containsExactly(VIP, OLD_SOURCE, NEW_SOURCE);
        assertThat(addressesAt(INTERVAL, VIP, NEW_SOURCE)).contains(OLD_SOURCE);

        used = Set.of();

        assertThat(addressesAt(2 * INTERVAL, VIP, NEW_SOURCE)).containsExactly(VIP, NEW_SOURCE);
    }

    @Test
    void a_removed_vip_does_not_wait_for_the_next_periodic_scan() {
        addressesAt(0, VIP);

        assertThat(addressesAt(1)).containsExactly(OLD_SOURCE);
    }

    @Test
    void the_flow_table_is_scanned_only_for_removed_addresses_and_once_per_interval() {
        addressesAt(0, VIP, OLD_SOURCE);
        assertThat(scans).isZero();

        addressesAt(1, VIP);
        addressesAt(INTERVAL, VIP);
        assertThat(scans).isOne();
    }

    private List<IpAddress> addressesAt(long nanos, IpAddress... configured) {
        retained.update(List.of(configured));
        retained.releaseUnused(nanos);
        return retained.update(List.of(configured));
    }
}
