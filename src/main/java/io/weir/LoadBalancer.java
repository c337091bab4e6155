// SPDX-License-Identifier: Apache-2.0
package io.weir;

import io.prometheus.client.Collector;
import io.weir.admin.metrics.Metrics.Format;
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
import io.weir.config.ConfigException;
import io.weir.engine.DataplaneException;
import io.weir.engine.Snapshot;
import io.weir.model.Desired;
import io.weir.node.Node;
import io.weir.policy.VipRole;
import java.util.Map;

/** A running load balancer, and the entry point of the Java API. */
public final class LoadBalancer implements Operations {

    private final Node node;

    private LoadBalancer(Node node) {
        this.node = node;
    }

    /**
     * Starts a load balancer on this host, or takes over a running data path without interrupting traffic. Earlier
     * drains and forced health states are restored. Waits up to a minute for the first health checks. A failed start
     * leaves the host unchanged.
     *
     * @throws ConfigException if the configuration is unsafe or too large
     * @throws IllegalStateException if another load balancer uses the same pin path
     * @throws DataplaneException if the BPF programs cannot be loaded or attached
     */
    public static LoadBalancer start(Desired desired) {
        return new LoadBalancer(Node.startEmbedded(desired));
    }

    @Override
    public void apply(Desired desired) {
        node.operations().apply(desired);
    }

    @Override
    public void replace(Desired desired) {
        node.operations().replace(desired);
    }

    @Override
    public Proxies proxies() {
        return node.operations().proxies();
    }

    @Override
    public Routes routes(String proxy) {
        return node.operations().routes(proxy);
    }

    @Override
    public SniRoutes sniRoutes(String proxy) {
        return node.operations().sniRoutes(proxy);
    }

    @Override
    public Interfaces interfaces() {
        return node.operations().interfaces();
    }

    @Override
    public Health health() {
        return node.operations().health();
    }

    @Override
    public Drains drains() {
        return node.operations().drains();
    }

    @Override
    public Circuits circuits() {
        return node.operations().circuits();
    }

    @Override
    public Dns dns() {
        return node.operations().dns();
    }

    @Override
    public RateLimiting rateLimits() {
        return node.operations().rateLimits();
    }

    @Override
    public void enableStatistics(boolean enabled) {
        node.operations().enableStatistics(enabled);
    }

    @Override
    public void rebalance() {
        node.operations().rebalance();
    }

    @Override
    public Snapshot status() {
        return node.operations().status();
    }

    /** Lists, counts and ends connections. */
    public Connections connections() {
        return node.connections();
    }

    /** Lists and clears the session persistence table, which maps clients to servers. */
    public Persistence persistence() {
        return node.persistence();
    }

    public Stats stats() {
        return node.stats();
    }

    public Cluster cluster() {
        return node.cluster();
    }

    /** This node's role in each VRRP instance, as reported by keepalived. Empty until the first report. */
    public Map<String, VipRole> vipRoles() {
        return node.vipRoles();
    }

    /** All metrics in the text format of Prometheus, as the metrics listener serves them. */
    public String metrics() {
        return node.metrics().text(Format.PROMETHEUS);
    }

    /** Returns the metrics as a Prometheus collector. Unregister it before closing the load balancer. */
    public Collector collector() {
        return node.metrics().collector();
    }

    /** Stops the load balancer. The data path keeps forwarding, unless the settings have {@code :on-stop :detach}. */
    @Override
    public void close() {
        node.close();
    }
}
