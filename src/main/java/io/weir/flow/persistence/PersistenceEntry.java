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

    /**
     * Merges two entries for one client, keeping the newer one. The result gets the longer of the two TTLs, unless the
     * newer entry assigns the client to a different server address.
     */
    public PersistenceEntry merged(PersistenceEntry other) {
        PersistenceEntry newer = other.age.compareTo(age) < 0 ? other : this;
        boolean extend =
                newer.server.isEmpty() || server.map(Endpoint::address).equals(other.server.map(Endpoint::address));
        Duration longest = ttl.compareTo(other.ttl) < 0 ? other.ttl : ttl;
        return extend ? new PersistenceEntry(key, newer.server, newer.age, longest) : newer;
    }
}
