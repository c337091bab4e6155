// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Optional;

/**
 * Pins a client to a server. The entry has ages instead of timestamps, because the clocks of hosts differ.
 *
 * @param server the address and port that the client's latest connection went to. Empty if an operator has cleared the
 *     entry. A cleared entry stays in the table so that it can be replicated
 * @param age the time since the client's latest connection, or since the entry was cleared
 * @param ttl the time until the entry expires
 */
public record PersistenceEntry(Key key, Optional<Endpoint> server, Duration age, Duration ttl) {

    /** @param group the id of a group of proxies that share their session persistence entries */
    public record Key(int group, Cidr client) {}

    /**
     * Merges two entries for one client. The newer entry wins. It also inherits the older entry's lifetime, if that is
     * longer, in two cases: both name the same server address, or the newer entry records an operator's deletion.
     */
    public PersistenceEntry merged(PersistenceEntry other) {
        PersistenceEntry newer = other.age.compareTo(age) < 0 ? other : this;
        boolean extend =
                newer.server.isEmpty() || server.map(Endpoint::address).equals(other.server.map(Endpoint::address));
        Duration longest = ttl.compareTo(other.ttl) < 0 ? other.ttl : ttl;
        return extend ? new PersistenceEntry(key, newer.server, newer.age, longest) : newer;
    }
}
