package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.routes.Route.Done;
import io.weir.admin.views.ClusterViews;
import io.weir.admin.views.ClusterViews.ClusterNodeView;
import io.weir.admin.views.ClusterViews.ClusterSyncView;
import io.weir.admin.views.ClusterViews.ClusterView;
import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.SyncResult;
import io.weir.model.BgpStatus;
import io.weir.model.ControlPlane;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Routes for the cluster, and for putting this node into standby and back into service. */
public record ClusterRoutes(ManagedNode node) {

    public static final List<String> FACTS =
            List.of("healthy", "unhealthy", "unchecked", "circuit-open", "circuit-closed", "drained", "undrained");

    record StandbyView(boolean standby) {}

    List<Route> routes() {
        Cluster cluster = node.cluster();
        ManagedNode.Standby standby = node.standby();
        Shape nodesById = new Shape.MapOf(Shape.of(ClusterNodeView.class));
        return List.of(
                Route.get("cluster/status", "Get the cluster status")
                        .returns(ClusterView.class, _ -> ClusterViews.status(cluster)),
                Route.get("cluster/nodes", "List the cluster's nodes by id")
                        .returns(nodesById, _ -> ClusterViews.nodes(cluster, node.peerRoles())),
                Route.delete(
                                "cluster/nodes/{node}",
                                "Forget a node that is dead or has left, on this node and its running peers")
                        .pathParameter("node", "the node's name or id")
                        .performs(this::forget),
                Route.get("cluster/sync", "Get the synchronization state of each peer")
                        .returns(ClusterSyncView.class, _ -> ClusterViews.sync(cluster.status())),
                Route.post("cluster/sync", "Synchronize with all peers now, and wait for the result")
                        .returns(Done.class, _ -> synchronize()),
                Route.post("cluster/broadcast", "Set a target's state on all nodes, overriding their checks")
                        .takes("FactRequest")
                        .performs(this::broadcast),
                Route.get("standby", "Whether the node is in standby")
                        .returns(StandbyView.class, _ -> new StandbyView(standby.isOn())),
                Route.post(
                                "standby",
                                "Hand the VIPs over and stay in standby, even after a reboot; 409 if no node can take over")
                        .query("force", "hand over even if no other node can take over the connections", boolean.class)
                        .returns(Done.class, this::enterStandby),
                Route.delete("standby", "Leave standby").performs(_ -> {
                    standby.end();
                    return "this node returns to service as soon as it is ready";
                }));
    }

    private Done enterStandby(Request request) {
        Optional<String> warning = node.standby().begin(request.flag("force"));
        String result = warning.map(text -> "but " + text).orElse("and the VIPs have left it" + fullNatWarning());
        if (node.standby().endsWithReboot()) {
            result += "; the standby ends with the next reboot, because the state directory cannot be written";
        }
        return new Done(warning.isEmpty(), "this node is in standby, " + result);
    }

    private String forget(Request request) {
        Cluster cluster = node.cluster();
        String name = request.path("node");
        List<ClusterNode> matches = cluster.status().nodes().stream()
                // Nodes that share a host name are displayed as "host (id)". The plain host name matches them too.
                .filter(peer -> peer.node().name().equals(name)
                        || Set.of(name, name + " (" + peer.node() + ")").contains(cluster.nameOf(peer.node())))
                .toList();
        if (matches.isEmpty()) {
            String advice = "if a seed does not answer, take it out of :seeds and run 'weir reload'";
            throw HttpError.notFound("unknown-node", "'weir cluster nodes' lists no node " + name + "; " + advice);
        }
        List<ClusterNode> absent =
                matches.stream().filter(peer -> !peer.state().isPresent()).toList();
        (absent.isEmpty() ? matches : absent).forEach(peer -> cluster.forget(peer.node()));
        return name
                + " is forgotten; if it is among the :seeds and will not be replaced, take it out of each node's file";
    }

    private String broadcast(Request request) {
        Fields fields = request.fields();
        String proxy = fields.requiredText("proxy", "write the name of a proxy");
        String text = fields.requiredText("target", "write " + TargetRoutes.TARGET);
        String fact = fields.oneOf("fact", FACTS);
        String reason = fields.text("why", "write a string").orElse("set manually");
        Optional<Duration> timeout = TargetRoutes.drainTimeout(fields);
        fields.close();
        node.proxy(proxy);
        ProxyTarget target = new ProxyTarget(proxy, TargetRoutes.target(text));
        ControlPlane.Drains drains = node.settings().control().drains();
        Decision decision = switch (fact) {
            case "healthy" -> new Decision.Checked(target, true, "");
            case "unhealthy" -> new Decision.Checked(target, false, reason);
            case "unchecked" -> new Decision.Unchecked(target);
            case "circuit-open" -> new Decision.Opened(target, true, reason);
            case "circuit-closed" -> new Decision.Closed(target);
            case "drained" -> new Decision.Drained(target, timeout.orElse(drains.timeout()));
            default -> new Decision.Undrained(target);
        };
        node.cluster().broadcast(decision);
        request.setLogSubject(target + " is " + fact);
        return "reported to all nodes that " + target.endpoint() + " of " + proxy + " is " + fact;
    }

    private Done synchronize() {
        SyncResult result = node.cluster().synchronise();
        Set<NodeId> dead = node.cluster().status().nodes().stream()
                .filter(peer -> peer.state() == ClusterNode.State.DEAD)
                .map(ClusterNode::node)
                .collect(Collectors.toSet());
        List<String> parts = new ArrayList<>();
        if (result.isAlone()) {
            parts.add("no peer is alive, so there is nothing to compare");
            addPeers(parts, "dead: ", dead);
            parts.add("'weir cluster nodes' lists the known nodes");
            return new Done(dead.isEmpty(), String.join("; ", parts));
        }
        addPeers(parts, "in sync with ", result.agreed());
        addPeers(parts, "not in sync after " + SyncResult.PATIENCE.toSeconds() + " s with ", result.behind());
        addPeers(parts, "left or died during the sync: ", result.gone());
        Set<NodeId> diedEarlier = new HashSet<>(dead);
        diedEarlier.removeAll(result.gone());
        addPeers(parts, "dead: ", diedEarlier);
        return new Done(
                result.isComplete() && dead.isEmpty(), "target state and connections: " + String.join("; ", parts));
    }

    private void addPeers(List<String> parts, String prefix, Set<NodeId> peers) {
        if (!peers.isEmpty()) {
            parts.add(
                    prefix + peers.stream().map(node.cluster()::nameOf).sorted().collect(Collectors.joining(", ")));
        }
    }

    /**
     * Warns if a NAT source address is not announced over BGP. Replies to that address can reach only this host, so its
     * connections would break if the host went down.
     */
    private String fullNatWarning() {
        BgpStatus bgp = node.bgp().get();
        boolean areAllRouted = node.sources().get().stream()
                .flatMap(use -> use.address().stream())
                .allMatch(address -> bgp.sources().stream()
                        .anyMatch(source -> source.prefix().contains(address)));
        return bgp.vips().isEmpty() || areAllRouted
                ? ""
                : "; but connections in full NAT that began here get their replies through this host, and end if it goes down";
    }
}
