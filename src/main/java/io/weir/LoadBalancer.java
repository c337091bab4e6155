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
        return node.metrics().text(Format.PROMETHEUS);
    }

    /**
     * The same for a {@link io.prometheus.client.CollectorRegistry} of the program. Unregister it before the load balancer is
     * closed: after that it can read nothing, and a scrape of the registry fails.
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
