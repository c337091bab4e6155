package io.weir.api;

import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.model.Desired;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Controls a running load balancer. Changes block until applied, and leave established connections alone.
 * They can throw:
 *
 * <ul>
 *   <li>{@link io.weir.engine.RefusedException}: nothing was changed.
 *   <li>{@link io.weir.engine.DataplaneException}: a kernel error. Weir keeps retrying.
 *   <li>{@link InterruptedWaitException}: the change is applied anyway.
 * </ul>
 */
public interface Operations extends AutoCloseable {

    /** Replaces the whole configuration. */
    void apply(Desired desired);

    /**
     * Like {@link #apply}, but atomic: if the data path refuses any part, the previous configuration is restored.
     * Targets that are in both configurations keep their drains, forced health and circuit state.
     */
    void replace(Desired desired);

    Proxies proxies();

    /** Returns a proxy's source routes. If the proxy does not exist, the methods of the returned object throw. */
    Routes routes(String proxy);

    /**
     * Returns a view of a proxy's SNI routes. The proxy name is not checked until a method of the view is called.
     * Unless overridden, this method throws RefusedException (UNSUPPORTED).
     */
    default SniRoutes sniRoutes(String proxy) {
        throw new RefusedException(
                RefusedException.Reason.UNSUPPORTED, getClass().getName() + " does not implement sniRoutes");
    }

    /** Maps proxy names to SNI routes, in configuration order. Proxies without SNI routes are omitted. */
    default Map<String, List<SniRouteStatus>> allSniRoutes() {
        Map<String, List<SniRouteStatus>> all = new LinkedHashMap<>();
        for (Snapshot.ProxyStatus status : status().proxies()) {
            if (!status.sniRoutes().isEmpty()) {
                all.put(status.proxy().name(), status.sniRoutes());
            }
        }
        return Collections.unmodifiableMap(all);
    }

    Interfaces interfaces();

    Health health();

    Drains drains();

    Circuits circuits();

    Dns dns();

    RateLimiting rateLimits();

    /** Turns flow events and per-connection traffic counters on or off. */
    void enableStatistics(boolean enabled);

    /**
     * Does nothing. The least-connections algorithm always uses the current connection counts, so it needs no update.
     * This method is unrelated to the command {@code weir rebalance}.
     */
    void rebalance();

    /** Returns the current state of the load balancer without blocking. */
    Snapshot status();

    /** Stops the control plane. The data path keeps forwarding. */
    @Override
    void close();
}
