package io.weir;

import io.weir.admin.ManagedNode;
import io.weir.admin.server.AdminServer;
import io.weir.cli.Version;
import io.weir.host.HostObstacles;
import io.weir.host.OwnAddress;
import io.weir.host.SourceUses;
import io.weir.model.AdminApi;
import io.weir.reload.FileCodec;
import java.util.Optional;

/** Connects the admin API to a load balancer. */
final class AdminApiSetup {

    private AdminApiSetup() {}

    /**
     * Checks the key and TLS files before anything is started.
     *
     * @throws IllegalStateException if one of them cannot be used
     */
    static void requireFiles(AdminApi settings) {
        if (settings.enabled()) {
            AdminServer.requireFiles(settings);
        }
    }

    static ManagedNode managedNode(
            LoadBalancer loadBalancer, Participation participation, Optional<ManagedNode.Reload> reload) {
        return new ManagedNode(
                loadBalancer,
                loadBalancer.connections(),
                loadBalancer.persistence(),
                loadBalancer.pools().loads(),
                loadBalancer.stats(),
                loadBalancer.cluster(),
                new FileCodec(),
                loadBalancer::notices,
                reload,
                loadBalancer::vipRoles,
                participation::bgp,
                participation,
                () -> HostObstacles.of(loadBalancer.status()),
                () -> SourceUses.of(loadBalancer.status()),
                loadBalancer.outages()::all,
                loadBalancer::firstChecks,
                OwnAddress::is,
                loadBalancer.refusedCalls(),
                Version.text());
    }
}
