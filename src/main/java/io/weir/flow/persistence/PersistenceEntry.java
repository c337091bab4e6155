// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Optional;

/**
 * The server to which a client is pinned. It has ages instead of timestamps, because the clocks of hosts differ.
 *
 * @param server the server, with the port of the client's latest connection. Empty if an operator has cleared the
 *     entry, which is replicated too
 * @param age the time since that connection, or since the entry was cleared
 * @param left the time until the entry expires
 */
public record PersistenceEntry(Key key, Optional<Endpoint> server, Duration age, Duration left) {

    /** @param group see {@link io.weir.model.StoredPersistence#groupNumber} */
    public record Key(int group, Cidr client) {}

    /**
     * Merges two entries; the newer one wins. If it is a cleared entry, or if both name the same host, the result gets
     * the later of the two expiry times.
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
