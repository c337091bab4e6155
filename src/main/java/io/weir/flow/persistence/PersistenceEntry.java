// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Optional;

/**
 * Pins a client to a server. Times are relative, because the clocks of hosts differ.
 *
 * @param server empty for a tombstone, which tells the peers that an operator has cleared the entry
 * @param age the time since the entry was last used or cleared
 * @param ttl the time until it expires
 */
public record PersistenceEntry(Key key, Optional<Endpoint> server, Duration age, Duration ttl) {

    /** @param group the id of a group of proxies that share their session persistence entries */
    public record Key(int group, Cidr client) {}

    /** Merges two entries for one client. The newer entry decides which server the client gets. */
    public PersistenceEntry merged(PersistenceEntry other) {
        PersistenceEntry newer = other.age.compareTo(age) < 0 ? other : this;
        // Keep the longer TTL if the newer entry clears the assignment, or if both entries have the same server IP.
        boolean extend =
                newer.server.isEmpty() || server.map(Endpoint::address).equals(other.server.map(Endpoint::address));
        Duration longest = ttl.compareTo(other.ttl) < 0 ? other.ttl : ttl;
        return extend ? new PersistenceEntry(key, newer.server, newer.age, longest) : newer;
    }
}
