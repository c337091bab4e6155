package io.weir;

import io.weir.admin.Configurations;
import io.weir.admin.ManagedNode;
import io.weir.admin.server.AdminServer;
import io.weir.cli.Version;
import io.weir.host.HostObstacles;
import io.weir.host.OwnAddress;
import io.weir.host.SourceUses;
import io.weir.model.AdminApi;
import io.weir.model.Change;
import io.weir.peers.RevisionService;
import io.weir.peers.SharedConfiguration;
import io.weir.reload.FileCodec;
import io.weir.reload.UnsavedChanges;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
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

    /** @param file the node's own */
    record NodeConfigurations(SharedConfiguration shared, UnsavedChanges unsaved, Optional<Path> file)
            implements Configurations {

        @Override
        public Optional<RevisionService> revisions() {
            return shared.revisions();
        }

        @Override
        public Map<String, Optional<List<Change>>> toPeers() {
            return shared.differences();
        }

        @Override
        public Optional<List<Change>> toFile() {
            return unsaved.toFile();
        }

        @Override
        public String invite() {
            return shared.invite(file.orElseThrow());
        }
    }

    static ManagedNode managedNode(
            LoadBalancer loadBalancer,
            Participation participation,
            Optional<ManagedNode.Reload> reload,
            Configurations configurations) {
        return new ManagedNode(
                loadBalancer,
                loadBalancer.operations()::setWeight,
                loadBalancer.connections(),
                loadBalancer.persistence(),
                loadBalancer.pools().loads(),
                loadBalancer.stats(),
                loadBalancer.diagnosis(),
                loadBalancer.cluster(),
                new FileCodec(),
                loadBalancer::notices,
                reload,
                configurations,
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
