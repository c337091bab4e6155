// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Optional;

/**
 * Pins a client to a server. The entry has ages instead of timestamps, because the clocks of hosts differ.
 *
 * @param server the server, with the port of the client's latest connection. Empty if an operator has cleared the
 *     entry; cleared entries are kept so that they can be replicated
 * @param age the time since the client's latest connection, or since the entry was cleared
 * @param left the time until the entry expires
 */
public record PersistenceEntry(Key key, Optional<Endpoint> server, Duration age, Duration left) {

    /** @param group the id of the persistence group. All proxies in one group share their entries */
    public record Key(int group, Cidr client) {}

    /**
     * Merges two entries for the same client. The result is normally the newer entry. In two cases, the result also
     * takes the later of the two expiry times:
     * <ul>
     * <li>Both entries have the same server address.
     * <li>The newer entry has no server, because an operator has cleared it.
     * </ul>
     */
    public PersistenceEntry merged(PersistenceEntry other) {
        PersistenceEntry younger = other.age.compareTo(age) < 0 ? other : this;
        boolean outlives =
                younger.server.isEmpty() || server.map(Endpoint::address).equals(other.server.map(Endpoint::address));
        return outlives
                ? new PersistenceEntry(
                        key, younger.server, younger.age, left.compareTo(other.left) < 0 ? other.left : left)
                : younger;
    }
}
