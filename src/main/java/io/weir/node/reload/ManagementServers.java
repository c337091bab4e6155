package io.weir.node.reload;

import io.weir.admin.HttpListener;
import io.weir.admin.metrics.MetricsServer;
import io.weir.admin.server.AdminServer;
import io.weir.model.AdminApi;
import io.weir.model.ControlPlane;
import io.weir.model.ControlPlane.Metrics;
import io.weir.node.host.ListeningAddress;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** A node's admin API and metrics servers, which a reload can change. Not thread-safe. */
public final class ManagementServers implements AutoCloseable {

    private final Function<AdminApi, AdminServer> startAdmin;
    private final Function<Metrics, MetricsServer> startMetrics;
    private Optional<AdminServer> admin = Optional.empty();
    private Optional<MetricsServer> metrics = Optional.empty();
    private Metrics metricsSettings = Metrics.DEFAULT;

    /** A validated change of settings. The caller runs either {@code commit} or {@code undo}. */
    record PreparedChange(Runnable commit, Runnable undo) {}

    public ManagementServers(
            Function<AdminApi, AdminServer> startAdmin, Function<Metrics, MetricsServer> startMetrics) {
        this.startAdmin = startAdmin;
        this.startMetrics = startMetrics;
    }

    /**
     * @throws IllegalStateException if an enabled server's port is in use or is needed for the cluster, or if this host
     *     lacks the server's address
     */
    public static void requireBindable(ControlPlane settings) {
        List<String> conflicts = ListeningAddress.clusterPortConflicts(settings);
        if (!conflicts.isEmpty()) {
            throw new IllegalStateException(String.join("; ", conflicts));
        }
        if (settings.adminApi().enabled()) {
            HttpListener.of(settings.adminApi()).requireBindable();
        }
        if (settings.metrics().enabled()) {
            HttpListener.of(settings.metrics()).requireBindable();
        }
    }

    /** @throws IllegalStateException if a port is in use or a file is unusable; both servers are then stopped */
    public void start(ControlPlane settings) {
        try {
            admin = Optional.of(settings.adminApi()).filter(AdminApi::enabled).map(startAdmin);
            metrics = openMetrics(settings.metrics());
            metricsSettings = settings.metrics();
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    private Optional<MetricsServer> openMetrics(Metrics settings) {
        return Optional.of(settings).filter(Metrics::enabled).map(startMetrics);
    }

    /**
     * Prepares a reload: reads the key and TLS files, and opens the metrics port. The admin port cannot change.
     *
     * @throws IllegalStateException if a file or port cannot be used; the old settings then stay in force
     */
    PreparedChange prepare(ControlPlane settings) {
        Optional<Runnable> adminChange = admin.map(server -> server.prepareReload(settings.adminApi()));
        PreparedChange metricsChange = changeMetrics(settings.metrics());
        Runnable commit = () -> {
            metricsChange.commit().run();
            adminChange.ifPresent(Runnable::run);
        };
        return new PreparedChange(commit, metricsChange.undo());
    }

    private PreparedChange changeMetrics(Metrics next) {
        Metrics before = metricsSettings;
        if (next.equals(before)) {
            return new PreparedChange(() -> {}, () -> {});
        }
        if (next.enabled() && before.enabled() && next.port() == before.port()) {
            reopen(next);
            return new PreparedChange(() -> {}, () -> reopen(before));
        }
        Optional<MetricsServer> opened = openMetrics(next);
        Runnable commit = () -> {
            metrics.ifPresent(MetricsServer::close);
            metrics = opened;
            metricsSettings = next;
        };
        return new PreparedChange(commit, () -> opened.ifPresent(MetricsServer::close));
    }

    /** Closes the old server first, because two servers cannot share a port if their addresses overlap. */
    private void reopen(Metrics next) {
        metrics.ifPresent(MetricsServer::close);
        try {
            metrics = openMetrics(next);
            metricsSettings = next;
        } catch (RuntimeException e) {
            metrics = openMetrics(metricsSettings);
            throw e;
        }
    }

    @Override
    public void close() {
        metrics.ifPresent(MetricsServer::close);
        admin.ifPresent(AdminServer::close);
        metrics = Optional.empty();
        admin = Optional.empty();
    }
}
