// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RetainedAddressesTest {

    private static final IpAddress VIP = IpAddress.parse("192.0.2.80");
    private static final IpAddress OLD_SOURCE = IpAddress.parse("192.0.2.81");
    private static final IpAddress NEW_SOURCE = IpAddress.parse("192.0.2.82");
    private static final long INTERVAL = RetainedAddresses.SCAN_INTERVAL.toNanos();

    /** Whether a connection to {@link #VIP} uses {@link #OLD_SOURCE}. */
    private boolean isConnected = true;

    /** When a peer last reported a connection that uses {@link #OLD_SOURCE}. */
    private long reportedAt = -1;

    private int scans;
    private RetainedAddresses retained = start();

    @BeforeEach
    void configure() {
        addressesAt(0, VIP, OLD_SOURCE);
    }

    @Test
    void a_replaced_source_address_stays_until_two_scans_find_no_connection() {
        assertThat(addressesAt(0, VIP, NEW_SOURCE)).containsExactly(VIP, OLD_SOURCE, NEW_SOURCE);
        assertThat(addressesAt(INTERVAL, VIP, NEW_SOURCE)).contains(OLD_SOURCE);

        isConnected = false;

        assertThat(addressesAt(2 * INTERVAL, VIP, NEW_SOURCE)).contains(OLD_SOURCE);
        assertThat(addressesAt(3 * INTERVAL, VIP, NEW_SOURCE)).containsExactly(VIP, NEW_SOURCE);
    }

    @Test
    void a_connection_that_is_replicated_after_the_first_scan_keeps_its_address() {
        isConnected = false;
        addressesAt(0, VIP, NEW_SOURCE);

        isConnected = true;

        assertThat(addressesAt(INTERVAL, VIP, NEW_SOURCE)).contains(OLD_SOURCE);
    }

    @Test
    void a_released_address_is_kept_again_while_a_peer_uses_it() {
        isConnected = false;
        reportedAt = 0;
        addressesAt(0, VIP, NEW_SOURCE);
        assertThat(addressesAt(INTERVAL, VIP, NEW_SOURCE)).containsExactly(VIP, NEW_SOURCE);

        isConnected = true;
        reportedAt = INTERVAL + 1;

        assertThat(addressesAt(2 * INTERVAL, VIP, NEW_SOURCE)).contains(OLD_SOURCE);
        assertThat(addressesAt(3 * INTERVAL, VIP, NEW_SOURCE)).contains(OLD_SOURCE);

        isConnected = false;

        addressesAt(4 * INTERVAL, VIP, NEW_SOURCE);
        assertThat(addressesAt(5 * INTERVAL, VIP, NEW_SOURCE)).containsExactly(VIP, NEW_SOURCE);
    }

    @Test
    void a_late_report_of_a_removed_vips_connection_does_not_bring_its_source_address_back() {
        addressesAt(0);
        assertThat(addressesAt(INTERVAL)).isEmpty();

        reportedAt = INTERVAL + 1;

        assertThat(addressesAt(2 * INTERVAL)).isEmpty();
        assertThat(addressesAt(3 * INTERVAL)).isEmpty();
        assertThat(scans)
                .as("two scans for the release, and one for the report")
                .isEqualTo(3);
    }

    @Test
    void a_retained_address_counts_as_in_use_only_while_scans_find_its_connections() {
        retained.update(Set.of(VIP, NEW_SOURCE), Set.of(VIP));
        assertThat(retained.inUse()).isEmpty();

        addressesAt(0, VIP, NEW_SOURCE);
        assertThat(retained.inUse()).containsExactly(OLD_SOURCE);

        isConnected = false;

        addressesAt(INTERVAL, VIP, NEW_SOURCE);
        assertThat(retained.inUse()).isEmpty();
    }

    @Test
    void a_removed_vip_is_released_at_once_and_its_connections_keep_no_source_address() {
        assertThat(addressesAt(0)).containsExactly(OLD_SOURCE);
        assertThat(addressesAt(INTERVAL)).isEmpty();
    }

    @Test
    void an_address_that_was_replaced_by_a_restart_is_kept() {
        retained = start(VIP, OLD_SOURCE);
        addressesAt(0, VIP, NEW_SOURCE);

        assertThat(addressesAt(INTERVAL, VIP, NEW_SOURCE)).containsExactly(VIP, OLD_SOURCE, NEW_SOURCE);
    }

    @Test
    void the_flow_table_is_scanned_only_for_removed_addresses_and_once_per_interval() {
        assertThat(scans).isZero();

        addressesAt(1, VIP);
        addressesAt(INTERVAL, VIP);
        assertThat(scans).isOne();
    }

    private RetainedAddresses start(IpAddress... previouslyListed) {
        RetainedAddresses.FlowScan flows = ignoredVips -> {
            scans++;
            return isConnected && !ignoredVips.contains(VIP) ? Set.of(OLD_SOURCE) : Set.of();
        };
        RetainedAddresses.ReplicaSourceHistory sources =
                (source, since) -> source.equals(OLD_SOURCE) && reportedAt >= since;
        return new RetainedAddresses(List.of(previouslyListed), flows, sources, 0);
    }

    private List<IpAddress> addressesAt(long nanos, IpAddress... configured) {
        Set<IpAddress> addresses = Set.of(configured);
        Set<IpAddress> vips = addresses.contains(VIP) ? Set.of(VIP) : Set.of();
        retained.update(addresses, vips);
        retained.scanIfDue(nanos);
        return retained.update(addresses, vips);
    }
}
