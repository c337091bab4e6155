package io.weir.node;

import io.weir.admin.Configurations;
import io.weir.admin.ManagedNode;
import io.weir.admin.server.AdminServer;
import io.weir.model.AdminApi;
import io.weir.model.Change;
import io.weir.node.host.HostObstacles;
import io.weir.node.host.OwnAddress;
import io.weir.node.host.SourceUses;
import io.weir.node.peers.RevisionService;
import io.weir.node.peers.SharedConfiguration;
import io.weir.node.reload.FileCodec;
import io.weir.node.reload.UnsavedChanges;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Connects the admin API to a load balancer. */
public final class AdminApiSetup {

    private AdminApiSetup() {}

    /**
     * Checks the key and TLS files before anything is started.
     *
     * @throws IllegalStateException if one of them cannot be used
     */
    public static void requireFiles(AdminApi settings) {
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
            Node node, VipReadiness participation, Optional<ManagedNode.Reload> reload, Configurations configurations) {
        return new ManagedNode(
                node,
                node.operations()::setWeight,
                node.connections(),
                node.persistence(),
                node.pools().loads(),
                node.stats(),
                node.diagnosis(),
                node.cluster(),
                new FileCodec(),
                node::notices,
                reload,
                configurations,
                node::vipRoles,
                participation::bgp,
                participation,
                () -> HostObstacles.of(node.status()),
                () -> SourceUses.of(node.status()),
                node.outages()::all,
                node::firstChecks,
                OwnAddress::is,
                node.refusedCalls(),
                Version.text());
    }
}
