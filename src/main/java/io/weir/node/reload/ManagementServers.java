package io.weir.node.reload;

import io.weir.admin.metrics.MetricsServer;
import io.weir.admin.server.AdminServer;
import io.weir.model.AdminApi;
import io.weir.model.ControlPlane;
import java.util.Optional;
import java.util.function.Function;

/** A node's admin API and metrics servers, which a reload can change. Not thread-safe. */
public final class ManagementServers implements AutoCloseable {

    private static final ControlPlane.Metrics NONE = ControlPlane.Metrics.DEFAULT;

    private final Function<AdminApi, AdminServer> startAdmin;
    private final Function<ControlPlane.Metrics, MetricsServer> startMetrics;
    private Optional<AdminServer> admin = Optional.empty();
    private Optional<MetricsServer> metrics = Optional.empty();
    private ControlPlane.Metrics metricsSettings = NONE;

    /** A validated change of settings. The caller runs either {@code commit} or {@code undo}. */
    record PreparedChange(Runnable commit, Runnable undo) {}

    public ManagementServers(
            Function<AdminApi, AdminServer> startAdmin, Function<ControlPlane.Metrics, MetricsServer> startMetrics) {
        this.startAdmin = startAdmin;
        this.startMetrics = startMetrics;
    }

    /** @throws IllegalStateException if a port is in use or a file is unusable; both servers are then stopped */
    public void start(ControlPlane settings) {
        try {
            admin = Optional.of(settings.adminApi()).filter(AdminApi::enabled).map(startAdmin);
            metrics = listener(settings.metrics());
            metricsSettings = settings.metrics();
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
    }

    private Optional<MetricsServer> listener(ControlPlane.Metrics settings) {
        return Optional.of(settings).filter(ControlPlane.Metrics::enabled).map(startMetrics);
    }

    /**
     * Prepares a change of settings by reading the new files and opening the new ports. The admin API's port cannot
     * change.
     *
     * @throws IllegalStateException if a file or port cannot be used; the old settings then stay in force
     */
    PreparedChange prepare(ControlPlane settings) {
        Optional<Runnable> adminChange = admin.map(server -> server.prepare(settings.adminApi()));
        PreparedChange metricsChange = changeMetrics(settings.metrics());
        return new PreparedChange(
                () -> {
                    metricsChange.commit().run();
                    adminChange.ifPresent(Runnable::run);
                },
                metricsChange.undo());
    }

    private PreparedChange changeMetrics(ControlPlane.Metrics wanted) {
        if (wanted.equals(metricsSettings)) {
            return new PreparedChange(() -> {}, () -> {});
        }
        return isSamePort(wanted, metricsSettings) ? reopenOnSamePort(wanted) : openOnNewPort(wanted);
    }

    private static boolean isSamePort(ControlPlane.Metrics one, ControlPlane.Metrics other) {
        return one.enabled() && other.enabled() && one.bind().equals(other.bind()) && one.port() == other.port();
    }

    /** Closes the old server first, because two servers cannot share a port. */
    private PreparedChange reopenOnSamePort(ControlPlane.Metrics wanted) {
        ControlPlane.Metrics before = metricsSettings;
        reopen(before, wanted);
        return new PreparedChange(() -> {}, () -> reopen(wanted, before));
    }

    private void reopen(ControlPlane.Metrics before, ControlPlane.Metrics wanted) {
        metrics.ifPresent(MetricsServer::close);
        try {
            metrics = listener(wanted);
            metricsSettings = wanted;
        } catch (RuntimeException failed) {
            metrics = listener(before);
            throw failed;
        }
    }

    private PreparedChange openOnNewPort(ControlPlane.Metrics wanted) {
        Optional<MetricsServer> opened = listener(wanted);
        return new PreparedChange(
                () -> {
                    metrics.ifPresent(MetricsServer::close);
                    metrics = opened;
                    metricsSettings = wanted;
                },
                () -> opened.ifPresent(MetricsServer::close));
    }

    @Override
    public void close() {
        metrics.ifPresent(MetricsServer::close);
        admin.ifPresent(AdminServer::close);
        metrics = Optional.empty();
        admin = Optional.empty();
    }
}
