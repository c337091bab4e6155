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
     * Starts a load balancer on this host. If a data path is already forwarding here, it keeps forwarding and only the
     * differences are applied. Drains and forced health states of the previous process are restored. With health
     * checks, the call returns when every target has a result, or after a minute. If the start fails, this host is left
     * as it was.
     *
     * @throws ConfigException if the configuration is unsafe or too large for the data path
     * @throws IllegalStateException if another load balancer uses the same pin path, in this or another process
     * @throws DataplaneException if the kernel, the pin path or an interface prevents the start, or if the data path
     *     cannot be attached to any listening interface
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

    /**
     * Returns the metrics as a collector for the program's own {@link io.prometheus.client.CollectorRegistry}.
     * Unregister the collector before closing the load balancer, or later scrapes of the registry fail.
     */
    public Collector collector() {
        return node.metrics().collector();
    }

    /** Stops the load balancer. The data path keeps forwarding, unless the settings have {@code :on-stop :detach}. */
    @Override
    public void close() {
        node.close();
    }
}
