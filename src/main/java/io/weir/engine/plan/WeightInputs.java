// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.plan;

import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.WhenNoTarget;
import io.weir.policy.Backups;

/** The proxy settings that affect how the weights and Maglev tables of the proxy's target groups are computed. */
record WeightInputs(
        WhenNoTarget whenNoTarget,
        boolean hasTunnel,
        boolean crossesFamilies,
        Backups backups,
        Algorithm algorithm,
        boolean isWeighted,
        boolean storesClients) {

    static WeightInputs of(Proxy proxy, Settings settings) {
        Algorithm algorithm = proxy.algorithm(settings);
        return new WeightInputs(
                proxy.whenNoTarget(),
                proxy.hasTunnel(),
                proxy.crossesFamilies(),
                new Backups(proxy.option(ProxyOption.MIN_TARGETS), proxy.option(ProxyOption.USE_BACKUPS)),
                algorithm,
                algorithm != Algorithm.LEAST_CONNECTIONS
                        || settings.control().loadBalancing().weighted(),
                proxy.option(ProxyOption.STORED_PERSISTENCE).isPresent());
    }

    /**
     * Whether only the client's address is hashed to select a target. This is true in two cases:
     *
     * <ul>
     *   <li>The target group sets {@code :session-persistence}.
     *   <li>The proxy has a hashing algorithm and a persistence table. A client's parallel connections then reach the
     *       same target, even before the table has an entry for the client.
     * </ul>
     *
     * @param isPersistent whether the target group sets {@code :session-persistence}
     */
    boolean isByClient(boolean isPersistent) {
        return isPersistent || storesClients && algorithm.hashes();
    }

    TableOrder order(boolean isByClient) {
        return isByClient ? TableOrder.BY_HOST : algorithm.hashes() ? TableOrder.BY_ENDPOINT : TableOrder.ROUND_ROBIN;
    }
}
