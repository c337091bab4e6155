// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.util.Optional;

/** The connection that {@code weir explain} should analyze. An empty {@code clientPort} means any port. */
public record ExplainQuery(
        Protocol protocol, IpAddress client, Optional<Integer> clientPort, Flow.Peer vip, Optional<String> serverName) {

    /** Returns {@code *.example.com} for the server name {@code www.example.com}. */
    public Optional<String> wildcard() {
        return serverName.filter(name -> name.contains(".")).map(name -> "*" + name.substring(name.indexOf('.')));
    }
}
