// SPDX-License-Identifier: Apache-2.0
package io.weir;

import io.prometheus.client.Collector;
import io.weir.admin.RefusedCalls;
import io.weir.admin.metrics.Metrics;
import io.weir.admin.metrics.Metrics.Format;
import io.weir.admin.metrics.ReloadCounts;
import io.weir.api.Circuits;
import io.weir.api.Cluster;
import io.weir.api.Connections;
import io.weir.api.Dns;
import io.weir.api.Drains;
import io.weir.api.Health;
import io.weir.api.Interfaces;
import io.weir.api.Operations;
import io.weir.api.Persistence;
import io.weir.api.Proxies;
import io.weir.api.RateLimiting;
import io.weir.api.Routes;
import io.weir.api.SniRoutes;
import io.weir.api.Stats;
import io.weir.cluster.SharedFacts;
import io.weir.config.ConfigException;
import io.weir.config.RunConditions;
import io.weir.dataplane.KernelCounts;
import io.weir.dataplane.KernelDataplane;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.flows.KernelFailures;
import io.weir.dataplane.flows.KernelInspection;
import io.weir.engine.DataplaneException;
import io.weir.engine.Notice;
import io.weir.engine.NoticeLog;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.image.Image;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Outage;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.Settings.OnStop;
import io.weir.model.Subscription;
import io.weir.node.Node;
import io.weir.node.Version;
import io.weir.node.checks.TargetProbes;
import io.weir.node.host.DsrCheckRoutes;
import io.weir.node.host.EndpointProbes;
import io.weir.node.host.HeldVips;
import io.weir.node.host.HostListeners;
import io.weir.node.host.HostView;
import io.weir.node.host.HostWatch;
import io.weir.node.host.InferredRoles;
import io.weir.node.host.NextHopWatch;
import io.weir.node.host.OpenResources;
import io.weir.node.host.PinOwnership;
import io.weir.node.host.ReadyFile;
import io.weir.node.host.ServerMacs;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.NodeStats;
import io.weir.node.operations.SnapshotLookup;
import io.weir.node.operations.TrackedConnections;
import io.weir.node.peers.ClusterControl;
import io.weir.node.peers.ClusterReload;
import io.weir.node.peers.ClusterService;
import io.weir.node.peers.MembershipNotifier;
import io.weir.node.peers.PortShares;
import io.weir.node.peers.RevisionService;
import io.weir.node.peers.SharedConfiguration;
import io.weir.node.peers.StoredRevisions;
import io.weir.node.problems.ForwardingOff;
import io.weir.node.problems.OutageWatch;
import io.weir.node.problems.VipOwnerRecord;
import io.weir.node.state.StateStore;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts;
import io.weir.stats.FailureLog;
import io.weir.stats.FlowStatistics;
import io.weir.stats.diagnosis.Diagnosis;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A running load balancer, and the entry point of the Java API. {@link Node} does the work. */
public final class LoadBalancer implements Operations {

    private final Node node;

    private LoadBalancer(Node node) {
        this.node = node;
    }

    /**
     * Starts a load balancer on this host. If a data path already forwards here, it continues, and only the differences
     * are changed. Drains and forced health of the earlier process hold again. With health checks, the call returns when each
     * target has a result, or after a minute. If the start fails, this host is left as it was before.
     *
     * @throws ConfigException if the configuration is not safe, or the data path has no room for it
     * @throws IllegalStateException if another load balancer uses the same pin path, in this or another process
     * @throws DataplaneException if the kernel, the pin path or the interfaces do not allow it, or if no listener's
     *     interface can be attached
     */
    public static LoadBalancer start(Desired desired) {
        return new LoadBalancer(Node.startEmbedded(desired));
    }

    @Override
    public void apply(Desired desired) {
        node.apply(desired);
    }

    @Override
    public void replace(Desired desired) {
        node.replace(desired);
    }

    @Override
    public Proxies proxies() {
        return node.proxies();
    }

    @Override
    public Routes routes(String proxy) {
        return node.routes(proxy);
    }

    @Override
    public SniRoutes sniRoutes(String proxy) {
        return node.sniRoutes(proxy);
    }

    @Override
    public Interfaces interfaces() {
        return node.interfaces();
    }

    @Override
    public Health health() {
        return node.health();
    }

    @Override
    public Drains drains() {
        return node.drains();
    }

    @Override
    public Circuits circuits() {
        return node.circuits();
    }

    @Override
    public Dns dns() {
        return node.dns();
    }

    @Override
    public RateLimiting rateLimits() {
        return node.rateLimits();
    }

    @Override
    public void enableStatistics(boolean enabled) {
        node.enableStatistics(enabled);
    }

    @Override
    public void rebalance() {
        node.rebalance();
    }

    @Override
    public Snapshot status() {
        return node.status();
    }

    /** Lists, counts and ends connections. */
    public Connections connections() {
        return node.connections();
    }

    /** Lists and clears the clients that stored persistence keeps with their servers. */
    public Persistence persistence() {
        return node.persistence();
    }

    /** Statistics and events of connections. */
    public Stats stats() {
        return node.stats();
    }

    /** The node's peers. */
    public Cluster cluster() {
        return node.cluster();
    }

    /** The VRRP role of this node for each VRRP instance, as keepalived reports it; empty until it reports one. */
    public Map<String, VipRole> vipRoles() {
        return node.vipRoles();
    }

    /** All metrics in the text format of Prometheus, as the metrics listener serves them. */
    public String metrics() {
        return node.metrics();
    }

    /**
     * The same for a {@link io.prometheus.client.CollectorRegistry} of the program. Unregister it before the load balancer is
     * closed: after that it can read nothing, and a scrape of the registry fails.
     */
    public Collector collector() {
        return node.collector();
    }

    /** Stops the load balancer. The data path keeps forwarding, unless the settings have {@code :on-stop :detach}. */
    @Override
    public void close() {
        node.close();
    }
}
