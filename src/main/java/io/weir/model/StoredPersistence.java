// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.time.Duration;
import java.util.Optional;

/**
 * Session persistence that stores each client's server in a table.
 *
 * @param timeout how long an entry lives after the client's last connection: 1 second to a week, in whole seconds
 * @param prefixV4 IPv4 clients within a prefix of this length share an entry
 * @param prefixV6 IPv6 clients within a prefix of this length share an entry
 * @param group proxies with the same group name share their entries; empty to use the proxy's name
 */
public record StoredPersistence(Duration timeout, int prefixV4, int prefixV6, Optional<String> group) {
    public static final StoredPersistence DEFAULT =
            new StoredPersistence(Duration.ofMinutes(10), 32, 64, Optional.empty());

    public StoredPersistence {
        ProxyOption.checkSeconds(timeout);
        if (prefixV4 < 0 || prefixV4 > 32 || prefixV6 < 0 || prefixV6 > 128) {
            throw new IllegalArgumentException(
                    "prefixes have 0 to 32 and 0 to 128 bits, not " + prefixV4 + " and " + prefixV6);
        }
    }

    /** Returns the ID under which the persistence table stores a proxy's clients. All nodes compute the same ID. */
    public int groupNumber(String proxy) {
        return (int) Hashes.crc32(group.orElse(proxy));
    }
}
