// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.plan;

import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.WhenNoTarget;
import io.weir.policy.Backups;

/** The proxy settings needed to compute target weights and Maglev tables. */
record WeightInputs(
        WhenNoTarget whenNoTarget,
        boolean hasTunnel,
        boolean crossesFamilies,
        Backups backups,
        Algorithm algorithm,
        boolean isWeighted,
        boolean hasStickyTable) {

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

    /** Whether to select targets by hashing only the client's address. */
    boolean isByClient(boolean isPersistent) {
        // A new client has no entry in the sticky table yet. Hashing only its address keeps its first, parallel
        // connections on one target.
        return isPersistent || hasStickyTable && algorithm.hashes();
    }

    TableOrder order(boolean isByClient) {
        TableOrder byAlgorithm = algorithm.hashes() ? TableOrder.BY_ENDPOINT : TableOrder.ROUND_ROBIN;
        return isByClient ? TableOrder.BY_HOST : byAlgorithm;
    }
}
