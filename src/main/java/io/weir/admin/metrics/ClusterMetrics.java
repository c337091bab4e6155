package io.weir.admin.metrics;

import io.prometheus.client.Collector.Type;
import io.weir.admin.metrics.MetricFamily.Page;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.config.schema.Keyword;
import io.weir.flow.ReplicationStatus;
import io.weir.model.BgpStatus;
import io.weir.model.MappedList;
import java.util.Collections;
import java.util.List;

final class ClusterMetrics {

    private ClusterMetrics() {}

    static void addTo(Page page, ClusterStatus status) {
        page.gauge("lb_cluster_up", "Whether the node is a member of a cluster (1=yes).")
                .add(status.state() == ClusterStatus.State.RUNNING);
        // This gauge is published as untyped, because its name ends in _total, which is reserved for counters.
        MetricFamily nodes = page.add(
                "lb_cluster_nodes_total", Type.UNKNOWN, "Cluster nodes by state, including this node.", "state");
        // This gauge includes connections that are closing, as does lb_unprotected_connections.
        MetricFamily replicas = page.gauge("lb_cluster_conntrack_sync", "Connections replicated from peers.");
        MetricFamily inSync =
                page.gauge("lb_cluster_in_sync", "Whether this node is synchronized with all live peers (1=yes).");
        MetricFamily lag =
                page.gauge("lb_sync_lag_seconds", "Connection replication delay over the last minute.", "percentile");
        MetricFamily unprotected = page.gauge(
                "lb_unprotected_connections", "Connections of this node that no live peer has acknowledged yet.");
        MetricFamily promoted = page.counter("lb_promoted_connections_total", "Connections taken over from peers.");
        MetricFamily refused =
                page.counter("lb_cluster_refused_total", "Refused peer connections and frames, by reason.", "reason");
        String help = "Unusable frames received from peers, by subject and reason.";
        MetricFamily dropped = page.counter("lb_cluster_dropped_frames_total", help, "about", "reason");
        MetricFamily gossipLost =
                page.counter("lb_cluster_gossip_lost_total", "Gossip messages dropped because they arrived too fast.");
        if (status.state() == ClusterStatus.State.DISABLED) {
            return;
        }
        List<ClusterNode.State> states = MappedList.of(status.nodes(), ClusterNode::state);
        for (ClusterNode.State state : ClusterNode.State.values()) {
            nodes.add(Collections.frequency(states, state), Keyword.nameOf(state));
        }
        ReplicationStatus flows = status.flows();
        replicas.add(flows.shadows());
        inSync.add(status.isInSync());
        lag.add(MetricFamily.seconds(flows.lagMedian()), "50");
        lag.add(MetricFamily.seconds(flows.lag99()), "99");
        unprotected.add(flows.unprotected());
        promoted.add(status.promoted());
        dropped.add(status.facts().counts().malformed(), "facts", "malformed");
        dropped.add(status.facts().counts().otherVersion(), "facts", "other_version");
        dropped.add(flows.malformed(), "flows", "malformed");
        dropped.add(flows.otherVersion(), "flows", "other_version");
        gossipLost.add(status.facts().counts().gossipLost());
        status.refused().forEach((reason, count) -> refused.add(count, reason));
    }

    static void addTo(Page page, BgpStatus status) {
        MetricFamily announced = page.gauge("lb_vip_announced", "1 while Weir asks BIRD to announce the VIP.", "vip");
        MetricFamily up =
                page.gauge("lb_bgp_session_up", "1 while the BGP session is established.", "session", "neighbor");
        MetricFamily exported = page.gauge(
                "lb_bgp_exported_routes", "VIPs and source prefixes exported to the neighbor.", "session", "neighbor");
        status.vips()
                .forEach(vip -> announced.add(vip.isAnnounced(), vip.address().toString()));
        for (BgpStatus.Session session : status.sessions()) {
            up.add(session.established(), session.name(), session.neighbor());
            exported.add(session.exported().size(), session.name(), session.neighbor());
        }
    }
}
