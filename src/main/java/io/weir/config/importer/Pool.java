// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** An HAProxy backend, an nginx upstream, or keepalived's real servers for one service. Compared by identity. */
final class Pool {

    final Directive origin;
    final List<Server> servers = new ArrayList<>();
    /** The Weir options that a proxy needs in order to use this pool. The values are EDN text. */
    final Map<String, String> options = new LinkedHashMap<>();

    Pool(Directive origin) {
        this.origin = origin;
    }

    boolean mayServe(IpAddress.Family family) {
        return servers.stream().anyMatch(server -> server.mayServe(family));
    }

    /** Whether the pool has a server in this address family. A host name counts as IPv4. */
    boolean hasServerOf(IpAddress.Family family) {
        return servers.stream().anyMatch(server -> server.host.contains(":") == (family == IpAddress.Family.V6));
    }

    /** Marks every server except the first as a backup. A backup is used only if all earlier servers have failed. */
    void markRestAsBackups() {
        servers.stream().skip(1).forEach(server -> server.isBackup = true);
    }

    void hashClientAddress() {
        options.remove("algorithm");
        options.put("session-persistence", "true");
    }

    Pool withOnly(Server server) {
        Pool copy = new Pool(origin);
        copy.options.putAll(options);
        copy.servers.add(server.standaloneCopy());
        return copy;
    }

    static Stream<Server> servers(List<Pool> pools) {
        return pools.stream().flatMap(pool -> pool.servers.stream());
    }
}
